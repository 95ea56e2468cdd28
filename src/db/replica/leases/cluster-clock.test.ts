import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterClock } from "./cluster-clock.ts";

test("cluster time is the leader's last reported time plus the locally elapsed time", () => {
  const clock = new ClusterClock(undefined, 9_000_000);
  clock.reported({ term: 1, timeMs: 500_000 }, 9_001_000);
  clock.lead({ term: 2, timeMs: clock.timeAt(9_002_000) }, 9_002_000);
  assert.equal(clock.timeAt(9_041_000), 540_000);
});

test("a newer term's report can set the cluster time back, and an older term's report is ignored", () => {
  const clock = new ClusterClock(undefined, 0);
  clock.reported({ term: 5, timeMs: 500_000 }, 1000);
  clock.reported({ term: 6, timeMs: 490_000 }, 2000);
  assert.equal(clock.timeAt(2000), 490_000);
  clock.reported({ term: 5, timeMs: 502_000 }, 3000);
  assert.equal(clock.timeAt(3000), 491_000);
});
