// §8 and dissertation §6.4: linearizable reads that write nothing to the log.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../src/raft/index.ts";
import { accepted, append, friendlyAnswer, log, one, only, pastOf, refused, requestVote } from "./messages.ts";
import { elect, leader, settle, TestReplica } from "./test-replica.ts";

test("§8 a leader opens its term with a no-op, so that it learns what is committed", () => {
  const replica = new TestReplica({});
  const [entry, ...others] = one(elect(replica), "AppendEntries", "B").entries;
  assert.deepEqual([entry?.type, entry?.term, others.length], ["no-op", 1, 0]);
});

test("§8 a leader answers no read before it has committed an entry of its own term", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 2 }) });
  const first = elect(replica);
  const round = replica.read("r");
  const heartbeats = only([...first, ...round], "AppendEntries");
  for (const message of heartbeats) replica.step(accepted(message, { matchIndex: 2, round: 99 }));
  assert.deepEqual(replica.reads, []);
});

test("§8 a read that came before that is answered at the no-op's index or later", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 1 }) });
  const first = elect(replica);
  const round = replica.read("r");
  settle(replica, [...first, ...round]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 3 }]);
});

test("dissertation §6.4 a read is answered at the commit index of the moment when it arrived", () => {
  const replica = leader();
  const round = replica.read("r");
  const later = replica.propose("later");
  settle(replica, [...round, ...later]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 a read waits until a majority has answered a message sent after it arrived", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"] });
  const round = only(replica.read("r"), "AppendEntries");
  assert.equal(round.length, 4);
  const [toB, toC] = round;
  assert.ok(toB !== undefined && toC !== undefined);
  replica.step(accepted(toB));
  assert.deepEqual(replica.reads, [], "two of five are no majority");
  replica.step(accepted(toC));
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 answers to messages from before the read confirm nothing", () => {
  const replica = leader();
  const before = only(replica.tick(), "AppendEntries");
  replica.read("r");
  for (const message of before) replica.step(accepted(message));
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4 one round confirms all reads that arrived before it", () => {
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

test("dissertation §6.4 reads of a later round wait for their own round", () => {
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

test("dissertation §6.4 a confirmed round confirms the earlier ones too", () => {
  const replica = leader();
  replica.read("r1");
  settle(replica, replica.read("r2"), ["C"]);
  assert.deepEqual(
    replica.reads.map((read) => read.context),
    ["r1", "r2"],
  );
});

test("dissertation §6.4 a round that is under way is not sent again when the answer to an older one comes", () => {
  const replica = leader();
  const first = replica.read("r1");
  replica.read("r2");
  assert.deepEqual(replica.step(accepted(one(first, "AppendEntries", "B"))), []);
});

test("dissertation §6.4 but it is when no answer comes in time", () => {
  const replica = leader({ heartbeatTicks: 4, resendTicks: 2 });
  const first = replica.read("r1");
  replica.read("r2");
  replica.step(accepted(one(first, "AppendEntries", "B")));
  settle(replica, replica.tick(2), ["B"]);
  assert.equal(replica.reads.length, 2);
});

test("dissertation §6.4 a late answer to an older round takes nothing back", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"] });
  const first = replica.read("r1");
  const second = replica.read("r2");
  replica.step(accepted(one(second, "AppendEntries", "B")));
  replica.step(accepted(one(first, "AppendEntries", "B")));
  replica.step(accepted(one(second, "AppendEntries", "C")));
  assert.equal(replica.reads.length, 2);
});

test("dissertation §6.4 a lost round is repeated until a majority answers", () => {
  const replica = leader({ heartbeatTicks: 4, resendTicks: 2 });
  replica.read("r");
  settle(replica, replica.tick(2), ["B"]);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 a single voter needs no round of heartbeats", () => {
  const replica = leader({ voters: ["A"] });
  assert.deepEqual(replica.read("r"), []);
  assert.deepEqual(replica.reads, [{ context: "r", readIndex: 1 }]);
});

test("dissertation §6.4 a refusal in this term proves leadership as well as an acceptance", () => {
  const replica = leader();
  const round = one(replica.read("r").slice(0, 1), "AppendEntries");
  replica.step(refused(round, { lastIndex: 0, lastTerm: 0 }));
  assert.equal(replica.reads.length, 1);
});

test("dissertation §6.4 learners confirm no round", () => {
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

test("dissertation §6.4 a follower asks the leader, and serves the read once it has applied the index that it was told", () => {
  const replica = new TestReplica({});
  replica.step(append({ term: 1, entries: log([1, 1]), leaderCommit: 1 }));
  replica.step(answerTo(replica.read("r"), 2));
  assert.deepEqual(replica.reads, [], "its state machine is older than the read");
  replica.node.step(append({ term: 1, prevLogIndex: 2, prevLogTerm: 1, leaderCommit: 2 }), 0);
  const { committedEntries, readStates } = replica.node.ready();
  assert.deepEqual([committedEntries.at(-1)?.index, readStates], [2, [{ context: "r", readIndex: 2 }]]);
});

test("dissertation §6.4 a read waits for the last portion of the entries before it", () => {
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

test("dissertation §6.4 an answer that was meant for an earlier life of the reader is none to this one", () => {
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

test("dissertation §6.4 an answer that comes twice serves one read", () => {
  const replica = new TestReplica({});
  replica.step(append({ term: 1, entries: log([1]), leaderCommit: 1 }));
  const first = answerTo(replica.read("r"), 1);
  replica.step(first);
  replica.read("r");
  replica.step(first);
  assert.equal(replica.reads.length, 1);
});

test("pendingReadsMax: a follower remembers its latest questions, and refuses more while answers wait for entries", () => {
  const replica = new TestReplica({ pendingReadsMax: 2 });
  replica.step(append({ term: 1, entries: log([1]), leaderCommit: 1 }));
  const [lost, second, third] = ["1", "2", "3"].map((context) => answerTo(replica.read(context), 9));
  assert.ok(lost !== undefined && second !== undefined && third !== undefined);
  for (const answer of [lost, second]) replica.step(answer);
  assert.equal(replica.node.readIndex("4", 0).accepted, true, "the oldest question was given up");
  replica.step(third);
  const refusal = replica.node.readIndex("5", 0);
  assert.equal(refusal.accepted ? "" : refusal.reason, "too-many-reads");
});

test("dissertation §6.4 a follower's request confirms the leader, if the two are a quorum in the same term", () => {
  const replica = leader();
  const request = { type: "ReadIndexRequest", from: "C", to: "A", term: 1, context: "r" } as const;
  assert.deepEqual(replica.step({ ...request, term: 0 }), []);
  assert.deepEqual(replica.step(request), [
    { ...request, type: "ReadIndexResponse", from: "A", to: "C", readIndex: 1 },
  ]);
});

test("dissertation §6.4 a learner's request confirms no leader", () => {
  const replica = leader({ learners: ["L"] });
  const sent = replica.step({ type: "ReadIndexRequest", from: "L", to: "A", term: 1, context: "r" });
  assert.deepEqual(only(sent, "ReadIndexResponse"), []);
  assert.equal(one(settle(replica, sent), "ReadIndexResponse", "L").readIndex, 1);
});

test("§8 a follower's request is not answered before the leader has committed an entry of its own term", () => {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 1 }) });
  const first = elect(replica);
  const sent = replica.step({ type: "ReadIndexRequest", from: "C", to: "A", term: 2, context: "r" });
  assert.deepEqual(only(sent, "ReadIndexResponse"), []);
  assert.equal(one(settle(replica, [...first, ...sent]), "ReadIndexResponse", "C").readIndex, 3);
});

test("dissertation §6.4 any other read that comes during a round waits for the next one", () => {
  const replica = leader();
  const round = replica.read("own");
  const next = replica.step({ type: "ReadIndexRequest", from: "no voter", to: "A", term: 1, context: "r" });
  const confirmed = replica.step(accepted(one(round, "AppendEntries", "B")));
  assert.deepEqual(only([...next, ...confirmed], "ReadIndexResponse"), []);
  assert.deepEqual(replica.reads, [{ context: "own", readIndex: 1 }]);
  assert.equal(one(settle(replica, next, ["B"]), "ReadIndexResponse", "no voter").context, "r");
});

test("dissertation §6.4 a replica that knows no leader refuses reads", () => {
  const result = new TestReplica({}).node.readIndex("r", 0);
  assert.deepEqual(result, { accepted: false, reason: "not-leader", leader: undefined });
});

test("dissertation §6.4 a deposed leader never answers the reads that were waiting", () => {
  const replica = leader();
  const round = replica.read("r");
  replica.step(append({ term: 2, from: "C" }));
  settle(replica, only(round, "AppendEntries"));
  assert.deepEqual(replica.reads, []);
});

test("dissertation §6.4 an answer to a message of an earlier term proves nothing in this one", () => {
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

test("dissertation §6.4 answers that are still wanted come even when the follower has nothing new to say", () => {
  const replica = leader();
  const round = replica.read("r");
  assert.ok(only(round, "AppendEntries").every((message) => message.replyWanted && friendlyAnswer(message)));
});
