// A worker thread that applies source patches, finds the first failing seed in a list, and shrinks it.
import { parentPort, workerData } from "node:worker_threads";
import type { RuleViolation, Scenario, SystemName } from "../../../../src/lab/simulator/index.ts";
import { patchModules } from "../../../mutations/patched-modules.ts";
import type { Patch } from "../../../mutations/planted-bug.ts";

/** The worker's input. */
export interface ShrinkTask {
  readonly patches: readonly Patch[];
  readonly seeds: readonly string[];
  readonly system?: SystemName | undefined;
  /** The CPU time limit for shrinking. When it is reached, the best result so far is returned. */
  readonly limitMs: number;
}

/** The worker's result. `shrunk` is absent if no seed failed. */
export interface ShrinkWorkerResult {
  readonly seeds: number;
  readonly shrunk?: {
    readonly scenario: Scenario;
    readonly violation: RuleViolation;
    /** The number of decisions before shrinking. */
    readonly recorded: number;
    readonly replays: number;
    readonly complete: boolean;
    /** Processor time of this thread: other work on the machine does not count. */
    readonly cpuMs: number;
  };
}

const { patches, seeds, system, limitMs } = workerData as ShrinkTask;
patchModules(patches);
const { scenarioOf, shrinkStepwise, simulateSeed } = await import("../../../../src/lab/simulator/index.ts");
parentPort?.postMessage(hunt());

function hunt(): ShrinkWorkerResult {
  for (const [at, seed] of seeds.entries()) {
    const report = simulateSeed(seed, { system, record: true });
    if (report.violation === undefined) continue;
    const began = cpuMs();
    const steps = shrinkStepwise(scenarioOf(report));
    let step = steps.next();
    while (step.done !== true && cpuMs() - began < limitMs) step = steps.next();
    const last = step.value;
    if (last === undefined) throw new Error(`seed ${seed} fails, but passes when its recorded decisions are replayed`);
    const { best: scenario, violation, replays } = last;
    const recorded = report.decisions?.length ?? 0;
    const complete = step.done === true;
    return { seeds: at + 1, shrunk: { scenario, violation, recorded, replays, complete, cpuMs: cpuMs() - began } };
  }
  return { seeds: seeds.length };
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
