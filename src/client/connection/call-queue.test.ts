import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CallQueue } from "./call-queue.ts";

test("CallQueue admits urgent calls first, then the others in order, and skips cancelled calls", async () => {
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
