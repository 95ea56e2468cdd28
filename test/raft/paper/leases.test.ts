// Dissertation §6.4.1: a leader with a lease serves reads without sending messages. The lease is measured by the clock,
// from the time at which the acknowledged message was sent.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../src/raft/index.ts";
import { accepted, append, log, one, only, pastOf, preVote, requestVote, successResponse } from "./messages.ts";
import { elect, leader, type Setup, settle, TestReplica } from "./test-replica.ts";

// Followers ignore vote requests for (10 - 1) * 100 ms after a heartbeat. Allowing for 10% clock drift leaves 810 ms.
const LEASE_MS = 810;

function leaseholder(setup: Setup = {}): TestReplica {
  return leader({ leaseReads: true, ...setup });
}

test("dissertation §6.4.1 a leader with a lease serves a read immediately, without sending messages", () => {
  const replica = leaseholder();
  assert.equal(replica.status.lease, true);
  assert.deepEqual(replica.read("r"), []);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4.1 a leader has no lease unless leaseReads is enabled", () => {
  assert.equal(leader().status.lease, false);
});

test("dissertation §6.4.1 an unrenewed leader lease expires after its duration minus the clock drift bound", () => {
  const replica = leaseholder();
  const grantedAt = replica.now;
  replica.now = grantedAt + LEASE_MS - 1;
  replica.read("just in time");
  assert.equal(replica.reads.length, 1);
  replica.now = grantedAt + LEASE_MS;
  assert.ok(replica.read("too late").length > 0);
  assert.equal(replica.reads.length, 1);
});

test("dissertation §6.4.1 leaseTicks sets both the lease duration and how long followers withhold votes", () => {
  const settings = { leaseReads: true, leaseTicks: 4, clockDriftMax: 0 };
  const holder = leaseholder(settings);
  holder.now += 399;
  assert.equal(holder.status.lease, true);
  holder.now += 1;
  assert.ok(holder.read("too late").length > 0);
  const follower = new TestReplica(settings);
  follower.step(append({ from: "B", term: 1 }));
  follower.now += 399;
  assert.deepEqual(follower.step(preVote({ from: "C", term: 2 })), []);
  follower.now += 1;
  assert.equal(one(follower.step(preVote({ from: "C", term: 2 })), "PreVoteResponse").voteGranted, true);
});

test("§6 a follower withholds its vote during the leader's lease, even after a response raises its term", () => {
  const follower = new TestReplica({ leaseReads: true });
  const request = requestVote({ from: "C", term: 2 });
  follower.step(append({ from: "B", term: 1 }));
  follower.step({ type: "PreVoteResponse", from: "C", to: "A", term: 2, voteGranted: false });
  assert.equal(follower.status.term, 2);
  assert.equal(one(follower.step(request), "RequestVoteResponse").voteGranted, false);
  assert.equal(one(follower.step({ ...request, leadershipTransfer: true }), "RequestVoteResponse").voteGranted, true);
});

test("dissertation §6.4.1 a larger clockDriftMax shortens the leader lease", () => {
  const replica = leaseholder({ clockDriftMax: 0.5 });
  replica.now += 449;
  replica.read("r1");
  replica.now += 1;
  replica.read("r2");
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1"],
  );
});

test("dissertation §6.4.1 a paused leader's lease expires by the clock, even if no ticks occurred", () => {
  const replica = leaseholder();
  replica.now += 3_000;
  replica.read("after the pause");
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4.1 a leader lease starts when the heartbeat is sent, not when the response arrives", () => {
  const replica = leaseholder();
  const sent = only(replica.tick(), "AppendEntries");
  const sentAt = replica.now;
  replica.now = sentAt + 800;
  for (const message of sent) replica.step(accepted(message));
  replica.read("r1");
  replica.now = sentAt + LEASE_MS;
  replica.read("r2");
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1"],
  );
});

test("dissertation §6.4.1 a late response to an old heartbeat does not shorten the leader lease", () => {
  const replica = leaseholder();
  const old = only(replica.tick(), "AppendEntries");
  settle(replica, replica.tick(5));
  for (const message of old) replica.step(accepted(message));
  replica.now += LEASE_MS - 1;
  replica.read("r");
  assert.equal(replica.reads.length, 1);
});

test("dissertation §6.4.1 a leader lease requires responses from a majority", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"], leaseReads: true });
  replica.now += LEASE_MS;
  const sent = replica.tick();
  const [toB, toC] = only(sent, "AppendEntries");
  assert.ok(toB !== undefined && toC !== undefined);
  replica.step(accepted(toB));
  assert.equal(replica.status.lease, false);
  replica.step(accepted(toC));
  assert.equal(replica.status.lease, true);
});

test("dissertation §6.4.1 responses from learners do not count towards the leader lease", () => {
  const replica = leaseholder({ learners: ["L", "M"] });
  replica.now += LEASE_MS;
  settle(replica, replica.tick(), ["L", "M"]);
  assert.equal(replica.status.lease, false);
});

test("dissertation §6.4.1 a new leader has no lease until a majority has responded", () => {
  const replica = new TestReplica({ leaseReads: true });
  const first = elect(replica);
  assert.equal(replica.status.lease, false);
  settle(replica, first, ["B"]);
  assert.equal(replica.status.lease, true);
});

test("dissertation §6.4.1 a lease read still waits until the term's no-op entry is committed", () => {
  const replica = new TestReplica({ leaseReads: true, past: pastOf([1], { commitIndex: 1 }) });
  for (const message of only(elect(replica), "AppendEntries")) replica.step(accepted(message, { matchIndex: 1 }));
  assert.equal(replica.status.lease, true);
  replica.read("r");
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4.1 pending ReadIndex requests complete when the leader regains its lease", () => {
  const replica = leaseholder();
  replica.now += LEASE_MS;
  const round = replica.read("r");
  replica.step(accepted(one(round, "AppendEntries", "C")));
  assert.equal(replica.reads.length, 1);
});

test("dissertation §6.4.1 during a leadership transfer there is no lease", () => {
  const replica = leaseholder({ resendTicks: 50 });
  replica.propose("not at B yet");
  replica.node.transferLeadership("B", replica.now);
  assert.equal(replica.status.lease, false);
});

test("dissertation §6.4.1 a leader that has sent TimeoutNow has no lease for the rest of its term", () => {
  const replica = leaseholder();
  replica.node.transferLeadership("B", replica.now);
  one(replica.drain(), "TimeoutNow");
  for (let tick = 0; tick < 20; tick++) settle(replica, replica.tick());
  assert.equal(replica.status.role, "leader");
  assert.equal(replica.status.lease, false);
  replica.propose("but it works again");
});

test("dissertation §6.4.1 a leader regains its lease if a transfer is aborted before TimeoutNow is sent", () => {
  const replica = leaseholder();
  replica.propose("never at B");
  replica.node.transferLeadership("B", replica.now);
  for (let tick = 0; tick < 20; tick++) settle(replica, replica.tick(), ["C"]);
  assert.equal(replica.status.lease, true);
});

test("dissertation §6.4.1 a response to a message from an earlier term does not renew the leader lease", () => {
  const replica = leaseholder();
  const delayed = one(replica.tick(), "AppendEntries", "B");
  while (replica.status.role === "leader") replica.tick();
  settle(replica, elect(replica, ["C"]), ["C"]);
  replica.now += LEASE_MS;
  const follower = new TestReplica({ id: "B" });
  follower.step(requestVote({ term: replica.status.term, from: "A", to: "B" }));
  replica.step(one(follower.step({ ...delayed, sentAt: replica.now }), "AppendEntriesResponse"));
  assert.equal(replica.status.lease, false);
});

test("dissertation §6.4.1 the rejection of a stale message does not grant a lease when the clock is at zero", () => {
  const young = new TestReplica({ leaseReads: true, voters: ["A", "B"] });
  for (const type of ["PreVoteResponse", "RequestVoteResponse"] as const) {
    if (type === "PreVoteResponse") young.campaign();
    young.step({ type, from: "B", to: "A", term: 1, voteGranted: true });
  }
  assert.deepEqual([young.status.role, young.now], ["leader", 0]);
  const refusal = { success: false, matchIndex: 0, conflictIndex: 0, conflictTerm: 0, sentAt: 0, round: 0 };
  young.step({ type: "AppendEntriesResponse", from: "B", to: "A", term: 1, ...refusal });
  assert.equal(young.status.lease, false);
});

test("dissertation §6.4.1 a follower ignores RequestVote for the lease period after hearing from the leader", () => {
  const voter = new TestReplica({});
  voter.step(append({ term: 1, entries: log([1]) }));
  const request = (from: string): Message => requestVote({ term: 2, from, lastLogIndex: 1, lastLogTerm: 1 });
  voter.now = 899;
  assert.deepEqual(voter.step(request("C")), []);
  assert.equal(voter.status.term, 1);
  voter.now = 900;
  assert.equal(one(voter.step(request("C")), "RequestVoteResponse").voteGranted, true);
});

test("dissertation §6.4.1 a follower whose ticks run ahead of its clock does not campaign during the lease", () => {
  const follower = new TestReplica({});
  follower.step(append({ term: 1 }));
  for (let tick = 0; tick < 50; tick++) {
    follower.node.tick(100);
    assert.deepEqual(follower.drain(), []);
  }
  follower.node.tick(900);
  assert.equal(only(follower.drain(), "PreVote").length, 2);
});

test("dissertation §6.4.1 a follower ignores an explicit campaign() during the leader's lease", () => {
  const follower = new TestReplica({});
  follower.step(append({ term: 1 }));
  follower.now = 500;
  assert.deepEqual(follower.campaign(), []);
  follower.now = 900;
  assert.equal(only(follower.campaign(), "PreVote").length, 2);
});

test("dissertation §6.4.1 a restarted voter withholds votes for one lease period, in case a lease is active", () => {
  const voter = new TestReplica({ past: pastOf([1]), now: 5_000 });
  const question = preVote({ term: 2, from: "C", lastLogIndex: 1, lastLogTerm: 1 });
  voter.now = 5_899;
  assert.deepEqual(voter.step(question), []);
  assert.deepEqual(voter.step({ ...question, type: "RequestVote", leadershipTransfer: false }), []);
  voter.now = 5_900;
  assert.equal(one(voter.step(question), "PreVoteResponse").voteGranted, true);
});

test("dissertation §6.4.1 an idle leader requests heartbeat responses often enough to keep its lease", () => {
  for (const replication of ["eager", "thrifty"] as const) {
    const replica = leaseholder({ replication, heartbeatTicks: 2 });
    for (let tick = 0; tick < 60; tick++) {
      settle(replica, replica.tick());
      assert.ok(replica.status.lease, `${replication}, tick ${tick}`);
    }
    assert.equal(replica.tick(2)[0]?.type, "AppendEntries");
  }
});

test("dissertation §6.4.1 a heartbeat response completes pending lease reads, even if Ready is taken later", () => {
  const replica = leaseholder();
  replica.now += LEASE_MS;
  const heartbeat = one(replica.tick(), "AppendEntries", "B");
  assert.equal(replica.node.readIndex("r", replica.now).accepted, true);
  replica.node.step(accepted(heartbeat), replica.now);
  replica.now += 5_000;
  replica.node.tick(replica.now);
  replica.drain();
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4.1 an InstallSnapshot response renews the lease and completes pending reads", () => {
  const replica = leaseholder({ snapshotChunkBytesMax: 1 });
  settle(replica, replica.propose("x"), ["B"]);
  replica.node.compact({ index: 2, state: new Uint8Array(9), keepEntries: 0 });
  for (let tick = 0; tick < 12; tick++) settle(replica, replica.tick(), ["B"]);
  replica.now += LEASE_MS;
  const chunk = only(replica.tick(2), "InstallSnapshot").findLast(({ to }) => to === "C");
  assert.ok(chunk !== undefined);
  assert.equal(replica.status.lease, false);
  assert.equal(replica.node.readIndex("r", replica.now).accepted, true);
  replica.node.step(successResponse(chunk) ?? chunk, replica.now);
  replica.now += 5_000;
  replica.node.tick(replica.now);
  replica.drain();
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 2 }]);
});

test("dissertation §6.4.1 the disk write that commits the term's first entry completes pending lease reads", () => {
  const replica = new TestReplica({ leaseReads: true });
  replica.campaign();
  replica.step({ type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true });
  replica.node.step({ type: "RequestVoteResponse", from: "B", to: "A", term: 1, voteGranted: true }, replica.now);
  const ready = replica.node.ready();
  replica.node.step(accepted(one(ready.messages, "AppendEntries", "B")), replica.now);
  assert.equal(replica.node.readIndex("r", replica.now).accepted, true);
  assert.equal(replica.status.commitIndex, 0);
  replica.processReady(ready);
  assert.equal(replica.status.commitIndex, 1);
  replica.now += 5_000;
  replica.node.tick(replica.now);
  replica.drain();
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});
