// Derives the verdict of a step from its attempts.
import type { Attempt } from "./attempt.ts";

/** "not-staged" is neither a pass nor a failure: no attempt managed to set up the scenario. */
export type StepVerdict = "passed" | "failed" | "not-staged";

/** A verdict, and the attempt to show in the report. */
export interface StepDecision<T> {
  readonly verdict: StepVerdict;
  readonly decidingAttempt: T;
}

/** Returns the verdict for the attempts so far, or undefined if another attempt is needed. */
export function decideVerdict<Made extends Attempt>(
  attempts: readonly Made[],
  attemptsMax = 5,
): StepDecision<Made> | undefined {
  const last = attempts.at(-1);
  if (last === undefined) return undefined;
  if (last.outcome === "passed") return { verdict: "passed", decidingAttempt: last };
  if (last.outcome !== "stuck" && last.outcome !== "not-staged") return { verdict: "failed", decidingAttempt: last };
  const stuck = attempts.filter(({ outcome }) => outcome === "stuck");
  if (stuck.length >= 2)
    return { verdict: "failed", decidingAttempt: stuck.findLast(({ reachedTest }) => reachedTest) ?? last };
  if (attempts.length < attemptsMax) return undefined;
  return {
    verdict: "not-staged",
    decidingAttempt: attempts.findLast(({ outcome }) => outcome === "not-staged") ?? last,
  };
}
