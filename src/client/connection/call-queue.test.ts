import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CallQueue } from "./call-queue.ts";

test("each free stream wakes one call: urgent ones first, the others in order, and none that has left", async () => {
  const queue = new CallQueue();
  const woken: string[] = [];
  for (const name of ["first", "gone", "second", "urgent", "third"]) {
    const place = queue.enter({ isUrgent: name === "urgent" });
    void place.admitted.then(() => woken.push(name));
    if (name === "gone") place.leave();
  }
  queue.admit(3);
  await nextTurn();
  assert.deepEqual(woken, ["urgent", "first", "second"]);
  assert.ok(!queue.isEmpty);
});
