// A worker thread that applies source patches and then runs the exhaustive search.
import { parentPort, workerData } from "node:worker_threads";
import type { ExhaustiveResult, SearchBounds } from "../../../src/lab/simulator/index.ts";
import { patchModules } from "../../mutations/patched-modules.ts";
import type { Patch } from "../../mutations/planted-bug.ts";

/** The worker's input. */
export interface ExhaustiveTask {
  readonly patches: readonly Patch[];
  readonly bounds: SearchBounds;
}

const { patches, bounds } = workerData as ExhaustiveTask;
patchModules(patches);
const { searchExhaustively } = await import("../../../src/lab/simulator/index.ts");
const steps = searchExhaustively(bounds);
let step = steps.next();
while (step.done !== true) step = steps.next();
const result: ExhaustiveResult = step.value;
parentPort?.postMessage(result);
