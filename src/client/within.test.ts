import assert from "node:assert/strict";
import { test } from "node:test";
import { startResponseTimer } from "./within.ts";

test("a response that arrives in the same event loop iteration as its timeout does not time out", async () => {
  let isLate = false;
  const answered = startResponseTimer(1, () => {
    isLate = true;
  });
  setTimeout(answered, 1);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5); // both timers are due
  await new Promise<void>((resolve) => startResponseTimer(1, resolve));
  assert.equal(isLate, false);
});
