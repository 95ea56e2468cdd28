// Tests RaftNode's read-only queries: snapshot metadata, membership change validation, log access and the leader lease.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type MembershipChange, membershipOf, type SliceBounds } from "../../../src/raft/index.ts";
import { bytes, pastOf } from "./messages.ts";
import { leader, settle, TestReplica } from "./test-replica.ts";

const add = (id: string): MembershipChange => ({ type: "add-voter", id });

test("snapshotAt describes the log up to an applied entry, with the membership of that entry", () => {
  const replica = leader();
  replica.node.proposeMembership([add("D")], replica.now);
  settle(replica, replica.drain());
  const state = bytes("state");
  const before = replica.node.snapshotAt({ index: 1, state });
  assert.deepEqual(before, {
    lastIncludedIndex: 1,
    lastIncludedTerm: 1,
    membership: membershipOf(["A", "B", "C"]),
    state,
  });
  assert.deepEqual(replica.node.snapshotAt({ index: 2, state }).membership, membershipOf(["A", "B", "C", "D"]));
  assert.deepEqual(replica.node.membershipAt(1), membershipOf(["A", "B", "C"]));
  assert.deepEqual(replica.node.membershipAt(2), membershipOf(["A", "B", "C", "D"]));
  replica.propose("not committed");
  assert.throws(() => replica.node.snapshotAt({ index: 3, state }), /applied and in the log/);
});

test("refusalOfMembership predicts the result of proposeMembership without changing the membership", () => {
  const replica = leader();
  const expectSame = (reason: string | undefined, change: MembershipChange) => {
    const refusal = replica.node.refusalOfMembership([change]);
    assert.equal(refusal?.reason, reason);
    if (refusal !== undefined) assert.deepEqual(replica.node.proposeMembership([change], replica.now), refusal);
  };
  expectSame(undefined, add("D"));
  expectSame("invalid-change", { type: "remove", id: "nobody" });
  assert.deepEqual(replica.status.membership, membershipOf(["A", "B", "C"]), "asking changes nothing");
  assert.equal(replica.node.proposeMembership([add("D")], replica.now).accepted, true);
  expectSame("change-in-progress", add("E"));
  const follower = new TestReplica({});
  assert.equal(follower.node.refusalOfMembership([add("D")])?.reason, "not-leader");
});

test("logBytes counts the in-memory entries and excludes compacted entries", () => {
  const replica = leader();
  const none = replica.node.logBytes;
  settle(replica, replica.propose("6bytes"));
  assert.equal(replica.node.logBytes, none + 30);
  replica.node.compact({ index: 1, state: bytes("") });
  assert.equal(replica.node.logBytes, 30);
  replica.node.compact({ index: 2, state: bytes("") });
  assert.equal(replica.node.logBytes, 0);
});

test("leadsByClock reports the leader lease regardless of the leaseReads setting", () => {
  const replica = leader({ leaseReads: false });
  assert.deepEqual([replica.node.leadsByClock(replica.now), replica.node.lease], [true, false]);
  assert.equal(replica.node.leadsByClock(replica.now + 810), false, "the lease expires even without a tick");
  const leasing = leader({ leaseReads: true });
  assert.deepEqual([leasing.node.leadsByClock(leasing.now), leasing.node.lease], [true, true]);
  assert.equal(new TestReplica({}).node.leadsByClock(0), false);
});

test("RaftNode.entries returns the in-memory entries within the given bounds", () => {
  const replica = new TestReplica({ past: pastOf([1, 1, 2, 2], { commitIndex: 3 }) });
  replica.drain();
  replica.node.compact({ index: 2, state: bytes("") });
  const indexes = (bounds: SliceBounds) => replica.node.entries(bounds)?.map(({ index }) => index);
  assert.deepEqual(indexes({ from: 3 }), [3, 4]);
  assert.deepEqual(indexes({ from: 3, to: 3 }), [3]);
  assert.deepEqual(indexes({ from: 3, bytesMax: 1 }), [3], "at least one");
  assert.deepEqual(indexes({ from: 5 }), []);
  assert.equal(indexes({ from: 2 }), undefined);
});
