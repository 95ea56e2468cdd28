// Tests the determinism check, which compares two executions of one seed, and the job's replica count.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SYSTEMS } from "../systems/index.ts";
import { failedReport, type TaskReport } from "./job.ts";
import { compareExecutions, prepareJob } from "./run-task.ts";

const { failure: _, ...nothing } = failedReport({ oracle: "", rule: "", detail: "" });
const FIRST: TaskReport = { ...nothing, traceHash: "aa" };

test("compareExecutions returns the first report if the trace hashes are equal", () => {
  assert.equal(compareExecutions(FIRST, { ...FIRST }), FIRST);
});

test("compareExecutions reports a determinism failure with both hashes if they differ", () => {
  const { failure } = compareExecutions(FIRST, { ...FIRST, traceHash: "bb" });
  assert.deepEqual(failure, {
    oracle: "determinism",
    rule: "one seed is one execution",
    detail: "two executions of one seed differ: trace hash aa, then bb",
  });
});

test("compareExecutions reports a determinism failure if only the second execution fails", () => {
  const second = { ...FIRST, failure: { oracle: "ghost", rule: "R1", detail: "two leaders" } };
  assert.equal(compareExecutions(FIRST, second).failure?.oracle, "determinism");
});

test("a job's replicas option overrides the seed's cluster size", async () => {
  const run = (replicas: number) =>
    prepareJob({ kind: "cluster", twice: true, replicas }, SYSTEMS)({ seed: "1", config: 0 });
  const [three, seven] = [await run(3), await run(7)];
  assert.deepEqual([three.failure, seven.failure], [undefined, undefined]);
  assert.notEqual(three.traceHash, seven.traceHash);
});
