// A follower that needs a snapshot while writes continue.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaLimits } from "../../../src/db/replica/index.ts";
import { followerOf, leaderOf, put, requireSameStores, started } from "./scenario.ts";

/** Returns a cluster in which a follower has just started a snapshot transfer that lasts for `transferMs`. */
function duringTransfer(transferMs: number, limits: Partial<ReplicaLimits> = { snapshotCount: 5, keepEntries: 2 }) {
  const cluster = started({ limits: { ...limits, commitRows: 1 } });
  const [leader, follower] = [leaderOf(cluster), followerOf(cluster)];
  const firstIndex = () => leader.replica.raftStatus().firstIndex;
  const write = (count: number): void => {
    for (let at = 0; at < count; at++) {
      cluster.propose(leaderOf(cluster), put("key", "x".repeat(1000)));
      cluster.run(100);
    }
  };
  follower.kill();
  cluster.run(3000);
  write(36);
  assert.ok(firstIndex() > 10, "a dead follower doesn't retain the log");
  follower.start();
  follower.member.stall(["flush"], transferMs);
  cluster.run(1000);
  return { cluster, leader, follower, firstIndex, write };
}

test("the leader retains its log during a slow snapshot transfer, and compacts it afterwards", () => {
  const { cluster, follower, firstIndex, write } = duringTransfer(45_000);
  const retained = firstIndex();
  cluster.run(38_000);
  follower.pause(4000);
  write(40);
  assert.equal(firstIndex(), retained);
  write(40);
  assert.equal(cluster.snapshotsInstalled, 1);
  assert.ok(firstIndex() > retained + 60);
  requireSameStores(cluster);
});

test("the leader resumes log compaction if the follower dies during a snapshot transfer", () => {
  const { cluster, follower, firstIndex, write } = duringTransfer(5000);
  const retained = firstIndex();
  follower.kill();
  write(10);
  cluster.run(31_000);
  assert.ok(firstIndex() > retained);
});

test("a log that was nearly full before a snapshot transfer doesn't cause a second snapshot", () => {
  const { cluster, firstIndex, write } = duringTransfer(4000, { logBytesMax: 20_000 });
  const retained = firstIndex();
  write(15);
  assert.ok(firstIndex() > retained);
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
});

test("after a leader change, the follower catches up from the new leader", () => {
  const { cluster, leader, follower, write } = duringTransfer(4000);
  write(10);
  const successor = cluster.up.find((host) => host !== leader && host !== follower) ?? assert.fail();
  leader.turn((replica, now) => replica.transferLeadership(successor.id, now));
  cluster.until(() => cluster.leader === successor, { what: "the leader change" });
  write(40);
  assert.equal(follower.replica.appliedIndex, successor.replica.appliedIndex);
  assert.equal(cluster.snapshotsInstalled, 1);
});
