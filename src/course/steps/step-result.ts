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

export type StepResult = JudgedStep | SkippedStep;

/** The time of all attempts at a step. */
export function durationMsOf(result: StepResult): number {
  if (result.verdict === "not-run") return 0;
  return [result.attempt, ...result.otherAttempts].reduce((sum, { durationMs }) => sum + durationMs, 0);
}
