// The judgement of a finished run: checks, scores and verdicts.
import type { VerdictEvent } from "../../../lab/trace/index.ts";
import type { CourseConfig } from "../config/config.ts";
import type { WorldOutcome } from "../world/world.ts";
import { checkRun } from "./checks.ts";
import type { RunResult } from "./result.ts";
import { scoreRun } from "./scoring.ts";

/** The part of a result that follows from the world alone. */
export type RunJudgement = Pick<RunResult, "passed" | "checks" | "scores" | "verdicts" | "statistics" | "operations">;

/** Judges a run: it has passed when all checks have. */
export function judgeRun(config: CourseConfig, outcome: WorldOutcome): RunJudgement {
  const { verdicts, statistics, operations } = outcome;
  const checks = checkRun(config, outcome);
  const passed = checks.every((check) => check.passed);
  return { passed, checks, scores: scoreRun(config, statistics), verdicts, statistics, operations };
}

/** A judgement as the last event of the run's trace. */
export function verdictEventOf(
  { passed, checks, scores }: RunJudgement,
  { at, endedAt }: { readonly at: number; readonly endedAt: number },
): VerdictEvent {
  return {
    type: "verdict",
    at,
    endedAt,
    passed,
    failed: checks.filter((check) => !check.passed).map(({ name, detail }) => ({ name, detail })),
    scores: scores.map(({ metric, value, tier }) => ({ metric, ...(value !== undefined && { value }), tier })),
  };
}
