// The result of a step, as stored in reports. It contains only plain JSON values.

import type { Attempt } from "./attempt.ts";
import type { Step } from "./step.ts";
import type { StepVerdict } from "./step-verdict.ts";

/** An attempt on real processes. */
export interface RecordedAttempt extends Attempt {
  /** The directory of the attempt's logs and trace. */
  readonly directory: string;
  readonly durationMs: number;
}

/** A step that has run. */
export interface CompletedStep extends Omit<Step, "run"> {
  readonly verdict: StepVerdict;
  /** The attempt that determined the verdict. */
  readonly attempt: RecordedAttempt;
  /** The remaining attempts, which were inconclusive or had the same outcome. */
  readonly otherAttempts: readonly RecordedAttempt[];
  /** The command that runs this step again. */
  readonly replay: string;
}

/** A step that was skipped because an earlier step failed. */
export interface SkippedStep extends Pick<Step, "name" | "summary"> {
  readonly verdict: "not-run";
}

/** A step that does not apply to the replicas' protocol. */
export interface InapplicableStep extends Pick<Step, "name" | "summary"> {
  readonly verdict: "not-applicable";
  readonly reason: string;
}

export type StepResult = CompletedStep | SkippedStep | InapplicableStep;

/** Whether a step has run. */
export function isCompleted(result: StepResult): result is CompletedStep {
  return result.verdict !== "not-run" && result.verdict !== "not-applicable";
}

/** Returns the total duration of all attempts at a step. */
export function durationMsOf(result: StepResult): number {
  if (!isCompleted(result)) return 0;
  return [result.attempt, ...result.otherAttempts].reduce((sum, { durationMs }) => sum + durationMs, 0);
}
