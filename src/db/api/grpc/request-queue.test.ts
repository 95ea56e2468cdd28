import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestQueue } from "./request-queue.ts";

test("empty messages count towards the RequestQueue memory limit", () => {
  const queue = new RequestQueue();
  const empty = new Uint8Array(0);
  let messages = 0;
  while (messages < 1_000_000 && queue.push(empty)) messages++;
  assert.ok(messages < 1_000_000);
  assert.ok(queue.heldBytes > 100 * messages);
});

test("RequestQueue yields messages in order, including those pushed during iteration or just before the end", async () => {
  const queue = new RequestQueue();
  for (const number of [1, 2]) queue.push(Uint8Array.of(number));
  const read: number[] = [];
  for await (const message of queue) {
    read.push(...message);
    if (read.length <= 3) queue.push(Uint8Array.of(read.length + 2));
    if (read.length === 3) queue.end();
  }
  assert.deepEqual([read, queue.heldBytes], [[1, 2, 3, 4, 5], 0]);
});
