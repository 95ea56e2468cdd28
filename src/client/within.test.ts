import assert from "node:assert/strict";
import { test } from "node:test";
import { startResponseTimer } from "./within.ts";

test("an answer that is read in the turn of its timeout isn't late", async () => {
  let isLate = false;
  const answered = startResponseTimer(1, () => {
    isLate = true;
  });
  setTimeout(answered, 1);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5); // both timers are due
  await new Promise<void>((resolve) => startResponseTimer(1, resolve));
  assert.equal(isLate, false);
});
