import assert from "node:assert/strict";
import { test } from "node:test";
import type { QueueOperation } from "./queue-input.ts";
import { suggestedOrder } from "./queue-order.ts";

/** Orders two overlapping drains, of which the later one returns first. Counts the reads of call times as the work. */
function workForDrains(length: number): number {
  let work = 0;
  const operation = (input: QueueOperation["input"], output: number | null, call: number, at: number) => ({
    process: "a",
    input,
    get invokedAt() {
      work += 1;
      return call;
    },
    returned: { at, output },
  });
  const history = [0, 1].flatMap((index) => {
    const drain = { values: Array.from({ length }, (_, offset) => index * length + offset) };
    const dequeue = (value: number | null, turn?: number) =>
      operation({ kind: "dequeue", partOf: { drain, turn } }, value, 2 + index, 5 - index);
    return [
      ...drain.values.flatMap((value) => [operation({ kind: "enqueue", value }, null, 0, 1), dequeue(value)]),
      dequeue(null, length),
    ];
  });
  assert.notEqual(suggestedOrder(history, { isOrdered: false }), undefined);
  return work;
}

test("overlapping drains of an unordered queue are ordered without quadratic work", () => {
  assert.ok(workForDrains(400) < 6 * workForDrains(100));
});
