// Tests that the exhaustive search finds no violation in the Raft core, but does find injected bugs.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import type { ExhaustiveResult } from "../../../src/lab/simulator/index.ts";
import { plantedBugs } from "../../mutations/catalogue/index.ts";
import type { ExhaustiveTask } from "./exhaustive-worker.ts";

async function search(task: ExhaustiveTask): Promise<ExhaustiveResult> {
  const worker = new Worker(new URL("exhaustive-worker.ts", import.meta.url), { workerData: task });
  const [result] = await once(worker, "message");
  return result;
}

test("exhaustive search finds no violation in any interleaving of two elections", async () => {
  const { violation, states } = await search({ patches: [], bounds: { timeouts: 2, proposals: 0, crashes: 0 } });
  assert.equal(violation, undefined);
  assert.ok(states > 30_000, `${states} states`);
});

test("exhaustive search finds no violation with one election, one proposal and one crash", async () => {
  const { violation } = await search({ patches: [], bounds: { timeouts: 1, proposals: 1, crashes: 1 } });
  assert.equal(violation, undefined);
});

for (const [name, rule, bounds] of [
  ["candidate-grants-others", "R1 election safety", { timeouts: 2, proposals: 0, crashes: 0 }],
  ["votes-not-cleared", "R1 election safety", { timeouts: 2, proposals: 0, crashes: 0 }],
  ["entry-cache-not-truncated", "R5 log matching", { timeouts: 2, proposals: 1, crashes: 1 }],
] as const) {
  test(`exhaustive search finds the injected bug ${name} and reports its steps`, async () => {
    const bug = plantedBugs.find((each) => each.name === name);
    assert.ok(bug !== undefined);
    const { violation, path } = await search({ patches: bug.patches, bounds });
    assert.equal(violation?.rule, rule);
    assert.ok(path.includes("n1 times out"), path.join("\n"));
  });
}
