// Executes one task, which is one seed of a simulated system.
import type { RunRule } from "../rules/index.ts";
import type { AnySystemName, SystemOptions, SystemReport } from "../simulator/index.ts";
import { type ClusterJob, type RunTask, systemOfKind, type TaskReport } from "./job.ts";

/** Runs one seed. A violation is in the report, never thrown. */
export type SimulateSystem = (seed: string, options?: SystemOptions) => SystemReport | Promise<SystemReport>;

/** A loader for each system. The caller of a campaign supplies it. */
export type SystemTable = Readonly<Record<AnySystemName, { readonly load: () => Promise<SimulateSystem> }>>;

/** Returns the function that runs one seed of the job. `trace` receives the events of each first execution. */
export function prepareJob(job: ClusterJob, systems: SystemTable, trace?: SystemOptions["trace"]): RunTask {
  const system = systems[systemOfKind(job.kind)];
  const execute = async (seed: string, options: SystemOptions): Promise<TaskReport> => {
    const simulate = await system.load();
    const { violation, ...report } = await simulate(seed, options);
    return violation === undefined ? report : { failure: violation, ...report };
  };
  return async ({ seed }) => {
    const first = await execute(seed, { size: job.replicas, trace });
    if (!job.twice || first.failure !== undefined) return first;
    return compareExecutions(first, await execute(seed, { size: job.replicas }));
  };
}

/** The first report of a seed, marked as failed if the second execution differed. */
export function compareExecutions(first: TaskReport, second: TaskReport): TaskReport {
  if (first.traceHash === second.traceHash && second.failure === undefined) return first;
  const detail = `two executions of one seed differ: trace hash ${first.traceHash}, then ${second.traceHash}`;
  return { ...first, failure: { oracle: "determinism", rule: "one seed is one execution" satisfies RunRule, detail } };
}
