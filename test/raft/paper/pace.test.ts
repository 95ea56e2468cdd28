// The leader's pacing: when it sends, to which peers, and which must reply. It affects speed and traffic, not safety
// (replication.ts, progress.ts).
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../src/raft/index.ts";
import { accepted, bytes, one, only } from "./messages.ts";
import { elect, leader, type Setup, settle, TestReplica } from "./test-replica.ts";

const FIVE = ["A", "B", "C", "D", "E"];

function thriftyLeader(setup: Setup = {}): TestReplica {
  const config = { voters: FIVE, heartbeatTicks: 4, resendTicks: 2, electionTimeoutTicks: 60 };
  return leader({ replication: "thrifty", ...config, ...setup });
}

function receivers(messages: readonly Message[]): string[] {
  return [...new Set(messages.map((message) => message.to))].sort();
}

/** Simulates a lossy network, on which two of every three requests get no response. */
function simulateHeavyLoss(replica: TestReplica): void {
  for (let at = 0; at < 20; at++) {
    replica.propose(`lossy ${at}`);
    replica.tick(4);
    settle(replica, replica.tick(2));
  }
}

test("a single Ready contains as many AppendEntries as the in-flight window allows", () => {
  const replica = leader({ entriesPerMessageMax: 1, inflightMessagesMax: 3 });
  for (const text of ["x", "y", "z", "too many"]) replica.node.propose(bytes(text), replica.now);
  const toB = only(replica.node.ready().messages, "AppendEntries").filter(({ to }) => to === "B");
  assert.deepEqual(
    toB.map(({ prevLogIndex, entries }) => [prevLogIndex, entries.length]),
    [
      [1, 1],
      [2, 1],
      [3, 1],
    ],
  );
  const few = leader({ entriesPerMessageMax: 1, inflightMessagesMax: 3 });
  for (const text of ["x", "y"]) few.node.propose(bytes(text), few.now);
  assert.equal(few.node.ready().messages.filter(({ to }) => to === "B").length, 2, "the last entry is sent too");
});

test("a leader close to losing its quorum sends extra heartbeats only to the unresponsive peers", () => {
  const replica = leader({ voters: FIVE, heartbeatTicks: 4, electionTimeoutTicks: 40, resendTicks: 40 });
  const during = (ticks: number) => {
    const sent: Message[] = [];
    for (let tick = 0; tick < ticks; tick++) sent.push(...settle(replica, replica.tick(), ["B"]));
    return (id: string) => sent.filter(({ to }) => to === id).length;
  };
  const early = during(16);
  assert.deepEqual([early("B"), early("C")], [4, 4]);
  during(4);
  const late = during(8);
  assert.deepEqual([late("B"), late("C")], [2, 8]);
});

test("thrifty replication: an idle leader requests heartbeat responses from only enough followers for a quorum", () => {
  const replica = thriftyLeader({ heartbeatTicks: 5, electionTimeoutTicks: 20 });
  const early = only(replica.tick(4), "AppendEntries");
  assert.deepEqual(early, []);
  const heartbeats = only(replica.tick(1), "AppendEntries");
  assert.equal(heartbeats.length, 4);
  assert.equal(heartbeats.filter(({ replyWanted }) => replyWanted).length, 2);
});

test("thrifty replication: the leader sends to all peers under heavy message loss, until the loss stops", () => {
  const replica = thriftyLeader();
  assert.equal(receivers(replica.propose("thrifty")).length, 2);
  settle(replica, replica.tick(4));
  simulateHeavyLoss(replica);
  const lossy = replica.propose("lossy");
  assert.equal(receivers(lossy).length, 4);
  settle(replica, lossy);
  for (let at = 0; at < 40; at++) {
    settle(replica, replica.propose(`good ${at}`));
    settle(replica, replica.tick());
  }
  assert.equal(receivers(replica.propose("thrifty again")).length, 2);
});

test("thrifty replication: committed entries are not resent before the next heartbeat, even on lossy links", () => {
  const replica = thriftyLeader({ heartbeatTicks: 8 });
  simulateHeavyLoss(replica);
  settle(replica, replica.tick(8));
  settle(replica, replica.propose("x"), ["B", "C"]);
  assert.equal(replica.status.commitIndex, replica.status.lastIndex);
  assert.deepEqual(replica.tick(4), []);
});

test("thrifty replication: only a leadership transfer target is sent the commit index immediately", () => {
  const replica = thriftyLeader();
  const first = replica.propose("x");
  settle(replica, first);
  const [target = ""] = receivers(first);
  replica.node.transferLeadership(target, replica.now);
  const told = only(replica.drain(), "AppendEntries");
  assert.deepEqual(
    told.map(({ to, leaderCommit }) => [to, leaderCommit]),
    [[target, 2]],
  );
});

test("when a follower or the leader is removed, the final AppendEntries has the commit and needs no response", () => {
  for (const id of ["A", "C"]) {
    const replica = leader();
    replica.node.proposeMembership([{ type: "remove", id }], replica.now);
    const all = only(settle(replica, replica.drain()), "AppendEntries");
    const last = all.findLast(({ to }) => to === "C");
    assert.deepEqual([last?.leaderCommit, last?.replyWanted], [2, false], `${id} is removed`);
  }
});

test("ReadIndex heartbeats are not resent to other followers once a majority has responded", () => {
  const replica = leader({ heartbeatTicks: 4, resendTicks: 2 });
  settle(replica, replica.tick(4));
  settle(replica, replica.read("r"), ["B"]);
  assert.equal(replica.reads.length, 1);
  assert.deepEqual(receivers(replica.tick(2)), []);
});

test("§5.3 a stale AppendEntries rejection does not change the follower's progress", () => {
  const replica = new TestReplica({});
  const probe = one(elect(replica), "AppendEntries", "B");
  replica.step(accepted(probe));
  const before = replica.status.progress.get("B");
  assert.deepEqual([before?.matchIndex, before?.state], [1, "replicate"]);
  replica.step(accepted(probe, { success: false, matchIndex: 1 }));
  assert.deepEqual(replica.status.progress.get("B"), before);
});

test("§6.2 a leader that lost its quorum waits a whole election timeout before it campaigns", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const replica = new TestReplica({ seed });
    const asked = replica.tick(20);
    assert.ok(asked.length > 0);
    while (replica.status.role !== "pre-candidate") replica.tick();
    replica.step({ type: "PreVoteResponse", from: "B", to: "A", term: replica.status.term + 1, voteGranted: true });
    replica.tick(8);
    const { term } = replica.status;
    replica.step({ type: "RequestVoteResponse", from: "B", to: "A", term, voteGranted: true });
    assert.equal(replica.status.role, "leader");
    while (replica.status.role === "leader") replica.tick();
    assert.deepEqual(replica.tick(9), [], `seed ${seed}`);
  }
});

test("§5.2 a learner resets its election timer instead of campaigning", () => {
  const learner = new TestReplica({ voters: ["B", "C"], learners: ["A"], electionTimeoutTicks: 10 });
  assert.deepEqual(learner.tick(100), []);
  assert.ok(learner.node.electionElapsedTicks < 20);
});

test("setResendTicks postpones the retry of a message in flight, and rejects invalid values", () => {
  const replica = leader({ heartbeatTicks: 10, electionTimeoutTicks: 60, resendTicks: 2 });
  settle(replica, replica.tick(10));
  replica.read("r");
  replica.node.setResendTicks(5);
  assert.throws(() => replica.node.setResendTicks(0), RangeError);
  assert.deepEqual(receivers(replica.tick(4)), []);
  assert.deepEqual(receivers(replica.tick(1)), ["B", "C"]);
});
