// Tests which state must be durable on the sender's disk before each message may be sent.
import assert from "node:assert/strict";
import test from "node:test";
import { durabilityPromisedBy } from "./ready.ts";

const envelope = { from: "A", to: "B", term: 3 } as const;

test("a vote promises itself, a refusal only the term", () => {
  const answer = { type: "RequestVoteResponse", ...envelope } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, voteGranted: true }), { term: 3, votedFor: "B" });
  assert.deepEqual(durabilityPromisedBy({ ...answer, voteGranted: false }), { term: 3 });
});

test("a candidate promises its vote for itself and the log that it boasts of", () => {
  const request = { type: "RequestVote", ...envelope, lastLogIndex: 7, lastLogTerm: 2 } as const;
  const promised = { term: 3, votedFor: "A", lastIndex: 7 };
  assert.deepEqual(durabilityPromisedBy({ ...request, leadershipTransfer: false }), promised);
});

test("an acknowledgement promises the entries, a refusal only the term", () => {
  const proof = { sentAt: 0, round: 0, conflictIndex: 0, conflictTerm: 0 };
  const answer = { type: "AppendEntriesResponse", ...envelope, ...proof, matchIndex: 9 } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, success: true }), { term: 3, lastIndex: 9 });
  assert.deepEqual(durabilityPromisedBy({ ...answer, success: false }), { term: 3 });
});

test("a snapshot is promised when it is installed, not while its chunks arrive", () => {
  const answer = { type: "InstallSnapshotResponse", ...envelope, sentAt: 0, round: 0, lastIncludedIndex: 9 } as const;
  assert.deepEqual(durabilityPromisedBy({ ...answer, nextOffset: 0, done: true, matchIndex: 9 }), {
    term: 3,
    lastIndex: 9,
  });
  assert.deepEqual(durabilityPromisedBy({ ...answer, nextOffset: 8, done: false, matchIndex: 0 }), { term: 3 });
});

test("what only asks promises nothing", () => {
  const last = { lastLogIndex: 1, lastLogTerm: 1 };
  assert.equal(durabilityPromisedBy({ type: "PreVote", ...envelope, ...last }), undefined);
  assert.equal(durabilityPromisedBy({ type: "PreVoteResponse", ...envelope, voteGranted: true }), undefined);
  assert.equal(durabilityPromisedBy({ type: "ReadIndexRequest", ...envelope, context: "r" }), undefined);
  assert.deepEqual(durabilityPromisedBy({ type: "TimeoutNow", ...envelope }), { term: 3 });
});
