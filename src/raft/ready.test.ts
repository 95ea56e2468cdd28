// Tests which state must be durable on the sender's disk before each message may be sent.
import assert from "node:assert/strict";
import test from "node:test";
import { durabilityPromisedBy } from "./ready.ts";

const envelope = { from: "A", to: "B", term: 3 } as const;

test("granting a vote requires a durable vote, and rejecting one requires only a durable term", () => {
  const answer = { type: "RequestVoteResponse", ...envelope } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, voteGranted: true }), { term: 3, votedFor: "B" });
  assert.deepEqual(durabilityPromisedBy({ ...answer, voteGranted: false }), { term: 3 });
});

test("RequestVote requires the candidate's own vote and its advertised log to be durable", () => {
  const request = { type: "RequestVote", ...envelope, lastLogIndex: 7, lastLogTerm: 2 } as const;
  const promised = { term: 3, votedFor: "A", lastIndex: 7 };
  assert.deepEqual(durabilityPromisedBy({ ...request, leadershipTransfer: false }), promised);
});

test("an AppendEntries acknowledgement requires durable entries, and a rejection only a durable term", () => {
  const proof = { sentAt: 0, round: 0, conflictIndex: 0, conflictTerm: 0 };
  const answer = { type: "AppendEntriesResponse", ...envelope, ...proof, matchIndex: 9 } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, success: true }), { term: 3, lastIndex: 9 });
  assert.deepEqual(durabilityPromisedBy({ ...answer, success: false }), { term: 3 });
});

test("only the final InstallSnapshot response requires the snapshot to be durable", () => {
  const answer = { type: "InstallSnapshotResponse", ...envelope, sentAt: 0, round: 0, lastIncludedIndex: 9 } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, nextOffset: 0, done: true, matchIndex: 9 }), {
    term: 3,
    lastIndex: 9,
  });
  assert.deepEqual(durabilityPromisedBy({ ...answer, nextOffset: 8, done: false, matchIndex: 0 }), { term: 3 });
});

test("PreVote and ReadIndex messages require no durable state, and TimeoutNow only a durable term", () => {
  const last = { lastLogIndex: 1, lastLogTerm: 1 };
  assert.equal(durabilityPromisedBy({ type: "PreVote", ...envelope, ...last }), undefined);
  assert.equal(durabilityPromisedBy({ type: "PreVoteResponse", ...envelope, voteGranted: true }), undefined);
  assert.equal(durabilityPromisedBy({ type: "ReadIndexRequest", ...envelope, context: "r" }), undefined);
  assert.deepEqual(durabilityPromisedBy({ type: "TimeoutNow", ...envelope }), { term: 3 });
});
