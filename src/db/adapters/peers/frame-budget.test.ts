import assert from "node:assert/strict";
import net from "node:net";
import { test } from "node:test";
import { FrameBudget } from "./frame-budget.ts";

test("FrameBudget limits incomplete frames across connections by closing the largest one", () => {
  const warnings: string[] = [];
  const budget = new FrameBudget((text) => warnings.push(text), 1_000_000);
  const [small, large, late] = [new net.Socket(), new net.Socket(), new net.Socket()];
  budget.setBufferedBytes(small, 200_000);
  budget.setBufferedBytes(large, 700_000);
  budget.setBufferedBytes(late, 90_000);
  assert.ok(!large.destroyed);
  budget.setBufferedBytes(late, 101_000);
  assert.deepEqual([small.destroyed, large.destroyed, late.destroyed], [false, true, false]);
  assert.match(warnings.join(), /^closed the connection with .* exceed 1000000 bytes, including 700000 on this one$/);
  budget.setBufferedBytes(late, 0);
  budget.setBufferedBytes(small, 1_000_000);
  assert.ok(!small.destroyed, "released bytes no longer count");
});

test("FrameBudget adds only one close listener to a connection that repeatedly buffers large frames", () => {
  const budget = new FrameBudget(assert.fail);
  const socket = new net.Socket();
  const before = socket.listenerCount("close");
  for (let i = 0; i < 20; i += 1) {
    budget.setBufferedBytes(socket, 100_000);
    budget.setBufferedBytes(socket, 0);
  }
  assert.equal(socket.listenerCount("close"), before + 1);
});
