import assert from "node:assert/strict";
import test from "node:test";
import { BlockingPolicy } from "./blocking-policy.ts";

const KB = 1024;

/** Simulates appends of these durations, 1 ms apart. Returns how many were allowed to block. */
function blocking(
  policy: BlockingPolicy,
  appends: readonly number[],
  { idleShare = 0.5, bytes = KB, from = 0 } = {},
): number {
  let [now, idleMs, count] = [from, from, 0];
  for (const ms of appends) {
    now += 1;
    idleMs += idleShare;
    if (policy.mayBlock(bytes, { now, idleMs })) count++;
    now += ms;
    policy.ended(ms, { now, idleMs });
  }
  return count;
}

test("WAL appends may block after a run of fast appends, and stop blocking after a slow one", () => {
  const policy = new BlockingPolicy();
  assert.equal(blocking(policy, Array(8).fill(0.2)), 0);
  assert.equal(blocking(policy, Array(20).fill(0.2), { from: 1000 }), 20);
  assert.equal(blocking(policy, [50, ...Array(58).fill(0.2)], { from: 2000 }), 1, "only the slow append blocks");
  assert.equal(blocking(policy, [0.2], { from: 3000 }), 1);
});

test("WAL appends never block on a consistently slow disk", () => {
  assert.equal(blocking(new BlockingPolicy(), Array(1000).fill(5)), 0);
});

test("WAL appends do not block if the event loop is busy or the record is large", () => {
  const policy = new BlockingPolicy();
  blocking(policy, Array(8).fill(0.2));
  assert.equal(
    blocking(policy, Array(50).fill(0.2), { idleShare: 0.01, from: 1000 }),
    1,
    "the event loop was idle only before the first append",
  );
  assert.equal(blocking(policy, Array(50).fill(0.2), { bytes: 100 * KB, from: 2000 }), 0);
});
