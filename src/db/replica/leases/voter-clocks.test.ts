import assert from "node:assert/strict";
import { test } from "node:test";
import { membershipOf, type RaftNode } from "../../../raft/index.ts";
import { ClusterClock } from "./cluster-clock.ts";
import { type ClockSample, VoterClocks } from "./voter-clocks.ts";

const DAY = 86_400_000;
const NODE = { membership: membershipOf(["1", "2", "3"]) } as RaftNode;

/** Returns the clocks of member 1, whose wall clock and cluster time both read `ownMs` after a restart in term 4. */
function restarted(ownMs: number, samples: Readonly<Record<string, Partial<ClockSample> & { timeMs: number }>>) {
  const clock = new ClusterClock({ term: 4, timeMs: 0, offsetMs: ownMs }, 0);
  const clocks = new VoterClocks(NODE, clock, (now) => now + ownMs);
  for (const [id, sample] of Object.entries(samples))
    clocks.sampled(id, { term: 4, wallMs: sample.timeMs, isSynchronized: false, ...sample }, 0);
  return { clock, clocks };
}

function timesOf(...args: Parameters<typeof restarted>): readonly number[] {
  const { clocks } = restarted(...args);
  return [clocks.clusterTimeAt(10), clocks.wallMsAt(10)];
}

test("a leader takes the median of three clocks, and the lower of two", () => {
  assert.deepEqual(timesOf(DAY, { 2: { timeMs: 500 }, 3: { timeMs: 600 } }), [610, 610]);
  assert.deepEqual(timesOf(0, { 2: { timeMs: DAY }, 3: { timeMs: DAY + 5 } }), [DAY + 10, DAY + 10]);
  assert.deepEqual(timesOf(DAY, { 2: { timeMs: 500 } }), [510, 510]);
  assert.deepEqual(timesOf(500, { 2: { timeMs: DAY } }), [510, 510]);
});

test("a member that is not a voter has no say", () => {
  assert.deepEqual(timesOf(500, { 9: { timeMs: 0 } }), [510, 510]);
});

test("the cluster time of a member that has missed a term, or never learned the time, does not count", () => {
  assert.equal(timesOf(500, { 2: { timeMs: 0, term: 3 }, 3: { timeMs: 0, term: 0 } })[0], 510);
});

test("a cluster time that a leader has set takes precedence over those that span a downtime", () => {
  assert.equal(timesOf(0, { 2: { timeMs: 500, isSynchronized: true }, 3: { timeMs: 1 } })[0], 510);
  const { clock, clocks } = restarted(0, { 2: { timeMs: 0, term: 5 } });
  clock.reported({ term: 5, timeMs: 700 }, 0);
  assert.equal(clocks.clusterTimeAt(10), 710);
});
