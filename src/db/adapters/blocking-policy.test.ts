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

test("appends block only after some quick ones, and not after a slow one", () => {
  const policy = new BlockingPolicy();
  assert.equal(blocking(policy, Array(8).fill(0.2)), 0);
  assert.equal(blocking(policy, Array(20).fill(0.2), { from: 1000 }), 20);
  assert.equal(
    blocking(policy, [50, ...Array(58).fill(0.2)], { from: 2000 }),
    1,
    "the slow one itself, and none of the next",
  );
  assert.equal(blocking(policy, [0.2], { from: 3000 }), 1);
});

test("a disk that is always slow never blocks", () => {
  assert.equal(blocking(new BlockingPolicy(), Array(1000).fill(5)), 0);
});

test("a busy event loop does not wait, nor does a large record", () => {
  const policy = new BlockingPolicy();
  blocking(policy, Array(8).fill(0.2));
  assert.equal(
    blocking(policy, Array(50).fill(0.2), { idleShare: 0.01, from: 1000 }),
    1,
    "it had slept before the first",
  );
  assert.equal(blocking(policy, Array(50).fill(0.2), { bytes: 100 * KB, from: 2000 }), 0);
});
