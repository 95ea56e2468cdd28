// Tests the list of untested behavior that is printed after all steps pass.
import assert from "node:assert/strict";
import { test } from "node:test";
import { untestedLines } from "../../../src/course/report/index.ts";
import { type CompletedStep, stepsFor } from "../../../src/course/steps/index.ts";

const files = { directory: "runs/x", durationMs: 1 };
const attempt = { outcome: "passed", reachedTest: true, staged: [], notes: [], ...files } as const;

function resultsOf(verdicts: Record<string, CompletedStep["verdict"]> = {}, options = {}): CompletedStep[] {
  const rest = { attempt, otherAttempts: [], replay: "" };
  return stepsFor(options).map((step) => ({ ...step, ...rest, verdict: verdicts[step.name] ?? "passed" }));
}

const textOf = (results: readonly CompletedStep[]) => untestedLines(results).join(" ").replace(/\s+/g, " ");

test("after all steps pass, the report lists untested scenarios and undetected bugs", () => {
  assert.match(textOf(resultsOf()), /Still untested: - No step restarts.* configs .*known to pass: - Followers/);
  assert.match(textOf(resultsOf({ "one-vote": "not-staged" })), /were not staged: one-vote\./);
  assert.match(textOf(resultsOf({}, { protocol: "maelstrom" })), /restarts a node, [^.]*\. These bugs/);
  assert.match(textOf(resultsOf({}, { protocol: "maelstrom" })), /No step sends a `cas` request/);
});

test("the report omits the untested list after a failure or a partial run", () => {
  assert.deepEqual(untestedLines(resultsOf({ "held-requests": "failed" })), []);
  assert.deepEqual(untestedLines(resultsOf().slice(1)), []);
});
