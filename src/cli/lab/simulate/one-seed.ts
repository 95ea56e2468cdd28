// `keelson simulate --seed`: one run in this process, with its counters and an optional trace.
import { runOwnReplica } from "../../../course/distribution/index.ts";
import { formatRun } from "../../../course/report/index.ts";
import { type LoadedCourseConfig, type RunResult, runEventOf } from "../../../course/runner/index.ts";
import { type ClusterJob, prepareJob, systemOfKind, type TaskReport } from "../../../lab/campaign/index.ts";
import { replayCommand } from "../../../lab/simulator/index.ts";
import { hasScenarios, SYSTEMS } from "../../../lab/systems/index.ts";
import type { TraceEvent } from "../../../lab/trace/index.ts";
import { paintFor } from "../../../platform/terminal/index.ts";
import { packageVersion } from "../../package.ts";
import { traced, tracedAsync } from "../../traced-run.ts";
import { explainViolation } from "../trace/explained.ts";
import { type FailureOptions, formatFailure } from "./summary.ts";

/** Runs one seed of a simulated system. */
export function runClusterSeed(job: ClusterJob, seed: string, traceFile: string | undefined): Promise<TaskReport> {
  return tracedAsync(traceFile, async (write) => {
    const trace = write && ((event: TraceEvent) => write(withReplayCommand(event, job, seed)));
    return prepareJob(job, SYSTEMS, trace)({ seed, config: 0 });
  });
}

/** Adds the replay command to the run event. The command must repeat --replicas, which the simulator does not know. */
function withReplayCommand(event: TraceEvent, { kind, replicas }: ClusterJob, seed: string): TraceEvent {
  if (event.type !== "run" || replicas === undefined) return event;
  return { ...event, replay: replayCommand(systemOfKind(kind), seed, replicas) };
}

/** Runs a seed of the synchronous simulator again to explain its failure. Undefined if there is no explanation. */
export async function explainClusterSeed(job: ClusterJob, seed: string): Promise<string | undefined> {
  if (!hasScenarios(systemOfKind(job.kind))) return undefined;
  const events: TraceEvent[] = [];
  await prepareJob(job, SYSTEMS, (event) => events.push(event))({ seed, config: 0 });
  return explainViolation((observe) => events.forEach(observe));
}

/** Runs one config with one seed. */
export function runConfigSeed(
  { config, path }: LoadedCourseConfig,
  seed: string,
  traceFile: string | undefined,
): RunResult {
  return traced(traceFile, (trace) => {
    trace?.(runEventOf(config, { seed, producer: `keelson ${packageVersion()}` }));
    return { ...runOwnReplica(config, { seed, ...(trace && { observe: trace }) }), configPath: path };
  });
}

/** Formats the report of one seed as text, without a final newline. */
export function formatClusterSeed(
  report: TaskReport,
  { seed, ...options }: FailureOptions & { readonly seed: string },
): string {
  const { failure, virtualMs, events, operations, answered, coverage, traceHash } = report;
  const operationsText =
    answered === undefined ? `${operations} operations checked` : `${answered} of ${operations} operations answered`;
  const paint = paintFor(options);
  const outcome = failure === undefined ? paint("good", "passed") : paint("bad", "FAILED");
  const nonZeroCounters = Object.entries(coverage).filter(([, times]) => times > 0);
  return [
    `seed ${seed}  ${outcome}  ${(virtualMs / 1000).toFixed(1)} s of virtual time, ${events} events, ${operationsText}`,
    `trace hash ${traceHash}`,
    ...nonZeroCounters.map(([name, times]) => `${String(times).padStart(9)}  ${name}`),
    ...(failure === undefined ? [] : [formatFailure({ seed, ...failure }, options)]),
  ].join("\n");
}

/** Formats a course run as `keelson course` does. */
export function formatConfigSeed(run: RunResult, { colors }: { readonly colors: boolean }): string {
  return formatRun(run, { colors });
}
