// Derives the verdict of a step from its attempts.
import type { Attempt } from "./attempt.ts";

/** "not-staged" is neither a pass nor a failure: no attempt managed to set up the scenario. */
export type StepVerdict = "passed" | "failed" | "not-staged";

/** A verdict, and the attempt to show in the report. */
export interface Judgement<Shown> {
  readonly verdict: StepVerdict;
  readonly shown: Shown;
}

/** Returns the verdict for the attempts so far, or undefined if another attempt is needed. */
export function judgeAttempts<Made extends Attempt>(
  attempts: readonly Made[],
  attemptsMax = 5,
): Judgement<Made> | undefined {
  const last = attempts.at(-1);
  if (last === undefined) return undefined;
  if (last.outcome === "passed") return { verdict: "passed", shown: last };
  if (last.outcome !== "stuck" && last.outcome !== "not-staged") return { verdict: "failed", shown: last };
  const stuck = attempts.filter(({ outcome }) => outcome === "stuck");
  if (stuck.length >= 2) return { verdict: "failed", shown: stuck.findLast(({ reachedTest }) => reachedTest) ?? last };
  if (attempts.length < attemptsMax) return undefined;
  return { verdict: "not-staged", shown: attempts.findLast(({ outcome }) => outcome === "not-staged") ?? last };
}
