// A worker thread that loads a patched simulator, and runs the seeds of each task until one fails.
import { on } from "node:events";
import { enableCompileCache } from "node:module";
import path from "node:path";
import { parentPort, workerData } from "node:worker_threads";
import type { SystemViolation } from "../../src/lab/simulator/index.ts";
import { SYSTEMS } from "../../src/lab/systems/index.ts";
import { patchModules } from "./patched-modules.ts";
import { type Mutation, SWITCH } from "./planted-bug.ts";

/** A message to the worker, whose `workerData` is a Mutation. */
export interface SeedTask {
  readonly seeds: readonly string[];
  /** Selects which of the combined bugs is active, if any (see switched-patches.ts). */
  readonly position: number | undefined;
}

/** The worker's message after each seed. */
export interface SeedResult {
  readonly seed: string;
  /** Absent if the run threw an exception. */
  readonly traceHash?: string;
  readonly violation?: SystemViolation;
}

if (parentPort === null) throw new Error("seed-worker.ts runs only as a worker thread");
const { patches, system = "core" } = workerData as Mutation;
// Loading the simulator takes longer than most seeds, so the compiled code of unpatched modules is cached.
enableCompileCache(path.join(import.meta.dirname, "../../node_modules/.cache/compiled"));
patchModules(patches);
const simulate = await SYSTEMS[system].load();

for await (const [task] of on(parentPort, "message")) {
  const { seeds, position } = task as SeedTask;
  Reflect.set(globalThis, SWITCH, position);
  for (const seed of seeds) {
    const result = await run(seed);
    const { detail = "" } = result.violation ?? {};
    if (detail.includes("ReferenceError")) throw new Error(`a patch uses a name that doesn't exist: ${detail}`);
    parentPort.postMessage(result);
    if (result.violation !== undefined) break;
  }
}

/** An exception counts as a detection: like a failed assertion, it would stop a replica. */
async function run(seed: string): Promise<SeedResult> {
  try {
    const { violation, traceHash } = await simulate(seed);
    return { seed, traceHash, ...(violation && { violation }) };
  } catch (error) {
    const detail = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    return { seed, violation: { oracle: "exception", rule: detail, detail, at: 0 } };
  }
}
