import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterClock } from "./cluster-clock.ts";

test("a member's time is the leader's reading, plus what its own clock has measured since", () => {
  const clock = new ClusterClock(undefined, 9_000_000);
  clock.reported({ term: 1, timeMs: 500_000 }, 9_001_000);
  clock.lead(2);
  assert.equal(clock.timeAt(9_041_000), 540_000);
});

test("the reading of a later leader sets the time back, and that of an earlier one changes nothing", () => {
  const clock = new ClusterClock(undefined, 0);
  clock.reported({ term: 5, timeMs: 500_000 }, 1000);
  clock.reported({ term: 6, timeMs: 490_000 }, 2000);
  assert.equal(clock.timeAt(2000), 490_000);
  clock.reported({ term: 5, timeMs: 502_000 }, 3000);
  assert.equal(clock.timeAt(3000), 491_000);
});
