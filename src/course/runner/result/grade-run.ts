// Grades a finished run, producing its checks, scores and verdicts.
import type { VerdictEvent } from "../../../lab/trace/index.ts";
import type { CourseConfig } from "../config/config.ts";
import type { WorldOutcome } from "../world/world.ts";
import { checkRun } from "./checks.ts";
import type { RunResult } from "./result.ts";
import { scoreRun } from "./scoring.ts";

/** The result fields that depend only on the simulation, and not on how the replicas were hosted. */
export type RunGrade = Pick<RunResult, "passed" | "checks" | "scores" | "verdicts" | "statistics" | "operations">;

/** Grades a run. The run passes if all checks pass. */
export function gradeRun(config: CourseConfig, outcome: WorldOutcome): RunGrade {
  const { verdicts, statistics, operations } = outcome;
  const checks = checkRun(config, outcome);
  const passed = checks.every((check) => check.passed);
  return { passed, checks, scores: scoreRun(config, statistics), verdicts, statistics, operations };
}

/** Converts the grading result to the final event of the run's trace. */
export function toVerdictEvent(
  { passed, checks, scores }: RunGrade,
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
