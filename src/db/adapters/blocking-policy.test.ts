import assert from "node:assert/strict";
import test from "node:test";
import { AppendPace } from "./blocking-policy.ts";

const KB = 1024;

/** Appends of so many ms one after the other, with as much sleep of the event loop behind each; gives how many may have blocked. */
function blocking(
  pace: AppendPace,
  appends: readonly number[],
  { idleShare = 0.5, bytes = KB, from = 0 } = {},
): number {
  let [now, idleMs, count] = [from, from, 0];
  for (const ms of appends) {
    now += 1;
    idleMs += idleShare;
    if (pace.mayBlock(bytes, { now, idleMs })) count++;
    now += ms;
    pace.ended(ms, { now, idleMs });
  }
  return count;
}

test("appends block only after some quick ones, and not after a slow one", () => {
  const pace = new AppendPace();
  assert.equal(blocking(pace, Array(8).fill(0.2)), 0);
  assert.equal(blocking(pace, Array(20).fill(0.2), { from: 1000 }), 20);
  assert.equal(
    blocking(pace, [50, ...Array(58).fill(0.2)], { from: 2000 }),
    1,
    "the slow one itself, and none of the next",
  );
  assert.equal(blocking(pace, [0.2], { from: 3000 }), 1);
});

test("a disk that is always slow never blocks", () => {
  assert.equal(blocking(new AppendPace(), Array(1000).fill(5)), 0);
});

test("a busy event loop does not wait, nor does a large record", () => {
  const pace = new AppendPace();
  blocking(pace, Array(8).fill(0.2));
  assert.equal(
    blocking(pace, Array(50).fill(0.2), { idleShare: 0.01, from: 1000 }),
    1,
    "it had slept before the first",
  );
  assert.equal(blocking(pace, Array(50).fill(0.2), { bytes: 100 * KB, from: 2000 }), 0);
});
