// Compares a scenario that runs incrementally with the same scenario run in one call.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TraceEvent } from "../trace/index.ts";
import { defaultDatabase, defaultSettings, runScenario, type Scenario } from "./scenario.ts";
import { SteppedRun } from "./stepped-run.ts";

const nodes = ["a1", "a2", "a3"];
const scenario: Scenario = {
  seed: "1",
  settings: { ...defaultSettings, nodes, voters: nodes, database: defaultDatabase, safetyMs: 2000 },
  liveness: false,
  decisions: [
    { type: "operation", at: 900, client: "c1", node: "a2", request: { kind: "put", key: 1, value: "fig" } },
    { type: "crash", at: 1000, node: "a1", downMs: 300 },
  ],
};

test("SteppedRun emits the same trace events as runScenario", () => {
  const [whole, stepped]: TraceEvent[][] = [[], []];
  runScenario(scenario, (event) => whole?.push(event));
  const run = new SteppedRun(scenario, (event) => stepped?.push(event));
  for (const ms of [1, 900, 901.5, 1300, 2000]) run.runTo(ms);
  assert.equal(run.violation, undefined);
  assert.deepEqual(stepped, whole);
});
