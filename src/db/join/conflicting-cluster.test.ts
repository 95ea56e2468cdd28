import assert from "node:assert/strict";
import { test } from "node:test";
import { type Claimed, findConflictingCluster } from "./conflicting-cluster.ts";
import type { IdentifiedReport } from "./reports.ts";

const peer = (name: string) => ({ name, peerUrls: [`http://${name}`] });
const listed = (name: string) => ({ id: 1n, ...peer(name), clientUrls: [], isLearner: false });

/** Whether member a of cluster 5 treats the cluster that b reports as a conflicting cluster that takes precedence. */
function yields(more: Partial<IdentifiedReport>, self: Partial<Claimed> = {}, isSeed = false): boolean {
  const cluster = { clusterId: 7n, members: ["a", "b", "c"].map(listed), voters: [1n, 2n, 3n] };
  const report = { type: "member", ...cluster, isLeader: true, servesJoin: true, ...more } as const;
  const claimed = { ...peer("a"), clusterId: 5n, members: [peer("a")], runningVoters: 1, ...self };
  return findConflictingCluster(claimed, [{ peer: peer("b"), isSeed, report }]) !== undefined;
}

test("findConflictingCluster reports only another cluster or epoch that lists this member, has a leader and isn't smaller", () => {
  assert.equal(yields({}), true);
  assert.equal(yields({ clusterId: 5n, epoch: 9n, isLeader: false, hasLeader: true }), true);
  assert.equal(yields({ clusterId: 5n }), false);
  assert.equal(yields({ isLeader: false }), false);
  assert.equal(yields({ members: [{ ...listed("a"), name: "x" }] }), false);
  assert.equal(yields({ members: [{ ...listed("x"), name: "a" }] }), false);
  assert.equal(yields({ runningVoters: 2 }, { runningVoters: 3 }), false);
});

test("findConflictingCluster breaks the tie between two competing clusters of equal size", () => {
  const mutual = { members: [peer("a"), peer("b")], runningVoters: 2 };
  assert.equal(yields({ clusterId: 7n }, { ...mutual, clusterId: 5n }), false);
  assert.equal(yields({ clusterId: 5n }, { ...mutual, clusterId: 7n }), true);
  assert.equal(yields({}, { runningVoters: 2 }), true);
});

test("findConflictingCluster breaks the tie between two initial members that both used --force-new-cluster", () => {
  const forced = (epoch: bigint) => ({ clusterId: 0n, epoch, members: [listed("b")], runningVoters: 1 });
  assert.equal(yields(forced(1n), { clusterId: 0n, epoch: 2n }, true), true);
  assert.equal(yields(forced(2n), { clusterId: 0n, epoch: 1n }, true), false);
  assert.equal(yields(forced(1n), { clusterId: 0n, epoch: 2n }, false), false);
});
