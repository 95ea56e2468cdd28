// The result of a step, as reports hold it. It has plain JSON values only.

import type { Attempt } from "./attempt.ts";
import type { StepVerdict } from "./judgement.ts";
import type { Step } from "./step.ts";

/** An attempt on real processes. */
export interface RecordedAttempt extends Attempt {
  /** The first exception that a replica printed, as a sentence. */
  readonly exception: string | undefined;
  /** Where its logs and its trace are. */
  readonly directory: string;
  readonly durationMs: number;
}

/** A step that has run. */
export interface JudgedStep extends Omit<Step, "run"> {
  readonly verdict: StepVerdict;
  /** The attempt that shows the verdict. */
  readonly attempt: RecordedAttempt;
  /** The attempts that decided nothing, or that it repeated. */
  readonly otherAttempts: readonly RecordedAttempt[];
  /** The command that runs this step again. */
  readonly replay: string;
}

/** A step after the first failure. */
export interface SkippedStep extends Pick<Step, "name" | "summary"> {
  readonly verdict: "not-run";
}

/** A step whose rule the replicas' protocol doesn't have. */
export interface InapplicableStep extends Pick<Step, "name" | "summary"> {
  readonly verdict: "not-applicable";
  readonly reason: string;
}

export type StepResult = JudgedStep | SkippedStep | InapplicableStep;

/** Whether a step has run. */
export function isJudged(result: StepResult): result is JudgedStep {
  return result.verdict !== "not-run" && result.verdict !== "not-applicable";
}

/** The time of all attempts at a step. */
export function durationMsOf(result: StepResult): number {
  if (!isJudged(result)) return 0;
  return [result.attempt, ...result.otherAttempts].reduce((sum, { durationMs }) => sum + durationMs, 0);
}
