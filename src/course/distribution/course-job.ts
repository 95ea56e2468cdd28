// Runs the course's configs as simulator tasks, one per config and seed.
import { createHash } from "node:crypto";
import {
  type CourseJob,
  compareExecutions,
  type RunTask,
  type SeedFailure,
  type TaskReport,
} from "../../lab/campaign/index.ts";
import { encodeTraceEvent } from "../../lab/trace/index.ts";
import type { CourseConfig } from "../runner/config/config.ts";
import type { RunResult } from "../runner/result/result.ts";
import { runOwnReplica } from "./own-replica.ts";
import { sampleOf } from "./sample.ts";

/** Returns the function that runs one config with one seed, on Keelson's own replica. */
export function prepareCourseJob({ configs, twice }: CourseJob<CourseConfig>): RunTask {
  return ({ config: configIndex, seed }) => {
    const config = configs[configIndex]?.config;
    if (config === undefined) throw new RangeError(`the job has no config ${configIndex}`);
    if (!twice) return courseReport(runOwnReplica(config, { seed }), "");
    const [first, second] = [hashedRun(config, seed), hashedRun(config, seed)];
    return first.failure === undefined ? compareExecutions(first, second) : first;
  };
}

function hashedRun(config: CourseConfig, seed: string): TaskReport {
  const hash = createHash("sha256");
  const run = runOwnReplica(config, { seed, observe: (event) => hash.update(`${encodeTraceEvent(event)}\n`) });
  return courseReport(run, hash.digest("hex").slice(0, 16));
}

function courseReport(run: RunResult, traceHash: string): TaskReport {
  const sample = sampleOf(run);
  const failed = run.checks.find(({ passed }) => !passed);
  const failure: SeedFailure | undefined = failed && {
    oracle: "checks",
    rule: failed.name,
    detail: sample.reason ?? failed.detail,
  };
  const operations = run.operations.length;
  return {
    ...(failure && { failure }),
    virtualMs: run.durationMs,
    safetyMs: run.durationMs,
    events: 0,
    operations,
    coverage: {},
    traceHash,
    sample,
  };
}
