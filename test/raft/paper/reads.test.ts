// §8 and dissertation §6.4: linearizable reads that write nothing to the log.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../src/raft/index.ts";
import { accepted, append, log, one, only, pastOf, refused, requestVote, successResponse } from "./messages.ts";
import { elect, leader, settle, TestReplica } from "./test-replica.ts";

test("§8 a leader starts its term with a no-op entry, to establish the commit index", () => {
  const replica = new TestReplica({});
  const [entry, ...others] = one(elect(replica), "AppendEntries", "B").entries;
  assert.deepEqual([entry?.type, entry?.term, others.length], ["no-op", 1, 0]);
});

test("§8 a leader serves no reads until it has committed an entry in its own term", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 2 }) });
  const first = elect(replica);
  const round = replica.read("r");
  const heartbeats = only([...first, ...round], "AppendEntries");
  for (const message of heartbeats) replica.step(accepted(message, { matchIndex: 2, round: 99 }));
  assert.deepEqual(replica.reads, []);
});

test("§8 a read that arrives before the no-op is committed gets the no-op's index as its read index", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 1 }) });
  const first = elect(replica);
  const round = replica.read("r");
  settle(replica, [...first, ...round]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 3 }]);
});

test("dissertation §6.4 the read index is the commit index at the time that the read arrives", () => {
  const replica = leader();
  const round = replica.read("r");
  const later = replica.propose("later");
  settle(replica, [...round, ...later]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 a read waits until a majority acknowledges a heartbeat sent after the read arrived", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"] });
  const round = only(replica.read("r"), "AppendEntries");
  assert.equal(round.length, 4);
  const [toB, toC] = round;
  assert.ok(toB !== undefined && toC !== undefined);
  replica.step(accepted(toB));
  assert.deepEqual(replica.reads, [], "two of five is not a majority");
  replica.step(accepted(toC));
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 responses to heartbeats that were sent before a read do not confirm the read", () => {
  const replica = leader();
  const before = only(replica.tick(), "AppendEntries");
  replica.read("r");
  for (const message of before) replica.step(accepted(message));
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4 one heartbeat round confirms all reads that arrived before it", () => {
  const replica = leader();
  for (const context of ["r1", "r2", "r3"]) replica.node.readIndex(context, replica.now);
  const round = only(replica.drain(), "AppendEntries");
  assert.equal(round.length, 2);
  settle(replica, round, ["B"]);
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1", "r2", "r3"],
  );
});

test("dissertation §6.4 a read is not confirmed by the heartbeat round of an earlier read", () => {
  const replica = leader();
  const first = replica.read("r1");
  const second = replica.read("r2");
  replica.step(accepted(one(first, "AppendEntries", "B")));
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1"],
  );
  settle(replica, second, ["C"]);
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1", "r2"],
  );
});

test("dissertation §6.4 a confirmed heartbeat round also confirms the reads of earlier rounds", () => {
  const replica = leader();
  replica.read("r1");
  settle(replica, replica.read("r2"), ["C"]);
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1", "r2"],
  );
});

test("dissertation §6.4 a response to an older ReadIndex round does not cause the current round to be resent", () => {
  const replica = leader();
  const first = replica.read("r1");
  replica.read("r2");
  assert.deepEqual(replica.step(accepted(one(first, "AppendEntries", "B"))), []);
});

test("dissertation §6.4 a ReadIndex round is resent after resendTicks if only an older round was acknowledged", () => {
  const replica = leader({ heartbeatTicks: 4, resendTicks: 2 });
  const first = replica.read("r1");
  replica.read("r2");
  replica.step(accepted(one(first, "AppendEntries", "B")));
  settle(replica, replica.tick(2), ["B"]);
  assert.equal(replica.reads.length, 2);
});

test("dissertation §6.4 a late response to an older ReadIndex round does not undo a newer acknowledgement", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"] });
  const first = replica.read("r1");
  const second = replica.read("r2");
  replica.step(accepted(one(second, "AppendEntries", "B")));
  replica.step(accepted(one(first, "AppendEntries", "B")));
  replica.step(accepted(one(second, "AppendEntries", "C")));
  assert.equal(replica.reads.length, 2);
});

test("dissertation §6.4 lost ReadIndex heartbeats are resent until a majority responds", () => {
  const replica = leader({ heartbeatTicks: 4, resendTicks: 2 });
  replica.read("r");
  settle(replica, replica.tick(2), ["B"]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 a single voter serves a read without a heartbeat round", () => {
  const replica = leader({ voters: ["A"] });
  assert.deepEqual(replica.read("r"), []);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 an AppendEntries rejection in the current term also confirms leadership for a read", () => {
  const replica = leader();
  const round = one(replica.read("r").slice(0, 1), "AppendEntries");
  replica.step(refused(round, { lastIndex: 0, lastTerm: 0 }));
  assert.equal(replica.reads.length, 1);
});

test("dissertation §6.4 responses from learners do not confirm a read", () => {
  const replica = leader({ learners: ["L"] });
  const round = one(replica.tick(), "AppendEntries", "L");
  assert.deepEqual(
    replica.read("r").map((message) => message.to),
    ["B", "C"],
  );
  replica.step(accepted({ ...round, round: 99 }));
  assert.deepEqual(replica.reads, []);
});

/** Builds the leader's response to the read that a follower has just forwarded. */
function answerTo(messages: readonly Message[], readIndex: number): Message {
  return { ...one(messages, "ReadIndexRequest", "B"), type: "ReadIndexResponse", from: "B", to: "A", readIndex };
}

test("dissertation §6.4 a follower gets the read index from the leader, and serves the read after applying it", () => {
  const replica = new TestReplica({});
  replica.step(append({ term: 1, entries: log([1, 1]), leaderCommit: 1 }));
  replica.step(answerTo(replica.read("r"), 2));
  assert.deepEqual(replica.reads, [], "its state machine is older than the read");
  replica.node.step(append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 }), 0);
  const { committedEntries, readStates } = replica.node.ready();
  assert.deepEqual([committedEntries.at(-1)?.index, readStates], [2, [{ context: "r", readIndex: 2 }]]);
});

test("dissertation §6.4 a read is released only with the batch of committed entries that reaches its index", () => {
  const past = pastOf([1, 1, 1, 1], { commitIndex: 1 });
  const replica = new TestReplica({ past, committedEntriesPerReadyMax: 2 });
  replica.step(append({ term: 1, prevLogIndex: 4, prevLogTerm: 1 }));
  replica.step(answerTo(replica.read("r"), 4));
  replica.node.step(append({ term: 1, prevLogIndex: 4, prevLogTerm: 1, leaderCommit: 4 }), 0);
  const portions = [replica.node.ready(), replica.node.ready()];
  assert.deepEqual(
    portions.map(({ committedEntries, readStates }) => [committedEntries.at(-1)?.index, readStates.length]),
    [
      [3, 0],
      [4, 1],
    ],
  );
});

test("dissertation §6.4 a follower ignores a ReadIndexResponse to a request from before its restart", () => {
  const follow = append({ term: 1, entries: log([1]), leaderCommit: 1 });
  const before = new TestReplica({});
  before.step(follow);
  const late = answerTo(before.read("r"), 1);
  for (const now of [0, 5000]) {
    const after = new TestReplica({ past: before.past, now });
    after.step(follow);
    const current = answerTo(after.read("r"), 1);
    after.step(late);
    assert.deepEqual(after.reads, []);
    after.step(current);
    assert.equal(after.reads.length, 1);
  }
});

test("dissertation §6.4 a duplicate ReadIndexResponse does not complete a second read", () => {
  const replica = new TestReplica({});
  replica.step(append({ term: 1, entries: log([1]), leaderCommit: 1 }));
  const first = answerTo(replica.read("r"), 1);
  replica.step(first);
  replica.read("r");
  replica.step(first);
  assert.equal(replica.reads.length, 1);
});

test("pendingReadsMax: a follower drops its oldest forwarded read, and rejects reads if too many await entries", () => {
  const replica = new TestReplica({ pendingReadsMax: 2 });
  replica.step(append({ term: 1, entries: log([1]), leaderCommit: 1 }));
  const [lost, second, third] = ["1", "2", "3"].map((context) => answerTo(replica.read(context), 9));
  assert.ok(lost !== undefined && second !== undefined && third !== undefined);
  for (const answer of [lost, second]) replica.step(answer);
  assert.equal(replica.node.readIndex("4", 0).accepted, true, "the oldest request was dropped");
  replica.step(third);
  const refusal = replica.node.readIndex("5", 0);
  assert.equal(refusal.accepted ? "" : refusal.reason, "too-many-reads");
});

test("dissertation §6.4 a ReadIndexRequest needs no heartbeats if its sender and the leader form a quorum", () => {
  const replica = leader();
  const request = { type: "ReadIndexRequest", from: "C", to: "A", term: 1, context: "r" } as const;
  assert.deepEqual(replica.step({ ...request, term: 0 }), []);
  assert.deepEqual(replica.step(request), [
    { ...request, type: "ReadIndexResponse", from: "A", to: "C", readIndex: 1 },
  ]);
});

test("dissertation §6.4 a learner's ReadIndexRequest does not count towards the read quorum", () => {
  const replica = leader({ learners: ["L"] });
  const sent = replica.step({ type: "ReadIndexRequest", from: "L", to: "A", term: 1, context: "r" });
  assert.deepEqual(only(sent, "ReadIndexResponse"), []);
  assert.equal(one(settle(replica, sent), "ReadIndexResponse", "L").readIndex, 1);
});

test("§8 a ReadIndexRequest gets no response until the leader has committed an entry in its own term", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 1 }) });
  const first = elect(replica);
  const sent = replica.step({ type: "ReadIndexRequest", from: "C", to: "A", term: 2, context: "r" });
  assert.deepEqual(only(sent, "ReadIndexResponse"), []);
  assert.equal(one(settle(replica, [...first, ...sent]), "ReadIndexResponse", "C").readIndex, 3);
});

test("dissertation §6.4 a non-voter's read that arrives during a heartbeat round waits for the next round", () => {
  const replica = leader();
  const round = replica.read("own");
  const next = replica.step({ type: "ReadIndexRequest", from: "no voter", to: "A", term: 1, context: "r" });
  const confirmed = replica.step(accepted(one(round, "AppendEntries", "B")));
  assert.deepEqual(only([...next, ...confirmed], "ReadIndexResponse"), []);
  assert.deepEqual(replica.reads, [{ context: "own", readIndex: 1 }]);
  assert.equal(one(settle(replica, next, ["B"]), "ReadIndexResponse", "no voter").context, "r");
});

test("dissertation §6.4 a node without a known leader rejects reads", () => {
  const result = new TestReplica({}).node.readIndex("r", 0);
  assert.deepEqual(result, { accepted: false, reason: "not-leader", leader: undefined });
});

test("dissertation §6.4 a deposed leader never completes its pending reads", () => {
  const replica = leader();
  const round = replica.read("r");
  replica.step(append({ term: 2, from: "C" }));
  settle(replica, only(round, "AppendEntries"));
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4 a response to a heartbeat from an earlier term does not confirm a read", () => {
  const replica = leader();
  const delayed = one(replica.read("old"), "AppendEntries", "B");
  while (replica.status.role === "leader") replica.tick();
  settle(replica, elect(replica), ["C"]);
  const follower = new TestReplica({ id: "B" });
  follower.step(requestVote({ term: replica.status.term, from: "A", to: "B" }));
  const answer = one(follower.step(delayed), "AppendEntriesResponse");
  assert.equal(answer.term, replica.status.term);
  replica.read("new");
  replica.step(answer);
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4 ReadIndex heartbeats request a response even from up-to-date followers", () => {
  const replica = leader();
  const round = replica.read("r");
  assert.ok(only(round, "AppendEntries").every((message) => message.replyWanted && successResponse(message)));
});
