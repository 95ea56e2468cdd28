// A worker thread that applies source patches and then runs a scenario.
import { parentPort, workerData } from "node:worker_threads";
import type { RuleViolation, Scenario } from "../../../../src/lab/simulator/index.ts";
import { patchModules } from "../../../mutations/patched-modules.ts";
import type { Patch } from "../../../mutations/planted-bug.ts";

/** The worker's input. */
export interface ScenarioTask {
  readonly patches: readonly Patch[];
  readonly scenario: Scenario;
}

/** The worker's result. */
export interface ScenarioResult {
  readonly violation: RuleViolation | undefined;
}

const { patches, scenario } = workerData as ScenarioTask;
patchModules(patches);
const { runScenario } = await import("../../../../src/lab/simulator/index.ts");
const result: ScenarioResult = { violation: runScenario(scenario).violation };
parentPort?.postMessage(result);
