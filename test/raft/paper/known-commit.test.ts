// An addition to the paper: a node that knows that it lacks a committed entry supports no log without that entry
// (src/raft/known-commit.ts).
import assert from "node:assert/strict";
import { test } from "node:test";
import { append, log, one, only, pastOf, preVote, refused, requestVote, successResponse } from "./messages.ts";
import { elect, leader, settle, TestReplica } from "./test-replica.ts";

/** A node with two entries of term 1, whose leader of term 2 has committed entry 5 and then fallen silent. */
function rolledBack(heartbeat = { prevLogIndex: 5, prevLogTerm: 2 }): TestReplica {
  const replica = new TestReplica({ past: pastOf([1, 1], { commitIndex: 2 }) });
  replica.step(append({ term: 2, leaderCommit: 5, ...heartbeat }));
  replica.now += 60_000;
  return replica;
}

/** Returns the responses to a pre-vote request and a vote request for a log. */
function votesFor(replica: TestReplica, lastLogIndex: number, lastLogTerm: number): readonly boolean[] {
  const request = { from: "C", term: 9, lastLogIndex, lastLogTerm };
  return [
    one(replica.step(preVote(request)), "PreVoteResponse").voteGranted,
    one(replica.step(requestVote(request)), "RequestVoteResponse").voteGranted,
  ];
}

test("a node that lacks a committed entry votes only for a log that has it", () => {
  assert.deepEqual(votesFor(rolledBack(), 4, 2), [false, false]);
  assert.deepEqual(votesFor(rolledBack(), 50, 1), [false, false], "a longer log of an earlier term");
  assert.deepEqual(votesFor(rolledBack(), 5, 2), [true, true]);
});

test("the leader's uncommitted entries are not required of a candidate", () => {
  const heartbeat = { prevLogIndex: 7, prevLogTerm: 2 };
  assert.deepEqual(votesFor(rolledBack(heartbeat), 5, 1), [true, true]);
  assert.deepEqual(votesFor(rolledBack(heartbeat), 4, 1), [false, false]);
});

test("a node that lacks a committed entry does not become a candidate, even on request, until it has caught up", () => {
  const replica = rolledBack();
  const sent = replica.step({ type: "TimeoutNow", from: "B", to: "A", term: 2 });
  for (let tick = 0; tick < 100; tick++)
    for (const request of replica.tick()) sent.push(...replica.step(successResponse(request) ?? assert.fail()));
  assert.deepEqual([only(sent, "RequestVote"), replica.node.term, replica.node.leader], [[], 2, undefined]);
  replica.step(append({ term: 2, prevLogIndex: 2, prevLogTerm: 1, entries: log([2, 2, 2], 3), leaderCommit: 5 }));
  assert.equal(replica.node.missingCommit, undefined);
  elect(replica, ["C"]);
});

test("missingCommit can be carried across a restart", () => {
  const restarted = new TestReplica({ past: pastOf([1, 1]) });
  restarted.node.noteCommit(rolledBack().node.missingCommit ?? assert.fail());
  restarted.now += 60_000;
  assert.deepEqual(votesFor(restarted, 4, 2), [false, false]);
});

test("the heartbeats for a follower that has lost its log name the last committed entry, and carry no entries", () => {
  const replica = leader();
  settle(replica, replica.propose("committed"));
  const { commitIndex } = replica.node;
  replica.now += 10;
  replica.step(refused(one(replica.propose("pending"), "AppendEntries", "B"), { lastIndex: 0, lastTerm: 0 }));
  const sent = Array.from({ length: 6 }, () => replica.tick()).flat();
  const { prevLogIndex, entries } = only(sent, "AppendEntries").find(({ to }) => to === "B") ?? assert.fail();
  assert.deepEqual([prevLogIndex, entries], [commitIndex, []]);
});
