import assert from "node:assert/strict";
import { test } from "node:test";
import { OPERATOR, type Step } from "./calls/step.ts";
import { storyOf } from "./story.ts";

/** Whether the story shows a call that an app makes during a fault of `process`. */
function isShown(process: string, fields: Partial<Step>): boolean {
  const call: Step = { kind: "call", process: "w1", atMs: 10, endMs: 11, text: "get", result: "ok", ...fields };
  const fault: Step = { kind: "fault", process, atMs: 0, endMs: 100, text: "strikes" };
  const error: Step = { kind: "error", process: "test", atMs: 200, text: "throws Error: wrong" };
  return storyOf({ steps: [fault, call, error] }).steps.includes(call);
}

test("a report links a member fault to a serializable read, but not to a key named 'serializable'", () => {
  assert.equal(isShown("m1", { isSerializable: true }), true);
  assert.equal(isShown("m1", { text: 'get "serializable"' }), false);
});

test("a report links a compaction to a failed read, but not to a value that resembles the error text", () => {
  assert.equal(isShown(OPERATOR, { isFailed: true, isCompacted: true }), true);
  assert.equal(isShown(OPERATOR, { result: '"the log has been compacted"' }), false);
});
