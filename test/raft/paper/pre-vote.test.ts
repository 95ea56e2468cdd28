// Dissertation §9.6 (PreVote) and §6.2 (CheckQuorum): no server disrupts a working leader, and a leader without a
// quorum steps down.
import assert from "node:assert/strict";
import { test } from "node:test";
import { accepted, append, log, one, only, pastOf, preVote, requestVote } from "./messages.ts";
import { leader, settle, TestReplica } from "./test-replica.ts";

test("dissertation §9.6 a server sends PreVote before it increments its term", () => {
  const replica = new TestReplica({ past: pastOf([1]) });
  const asked = only(replica.tick(20), "PreVote");
  assert.deepEqual([...new Set(asked.map((message) => message.term))], [2]);
  assert.deepEqual([replica.status.role, replica.status.term], ["pre-candidate", 1]);
  assert.deepEqual(replica.disk.hardState, { currentTerm: 1, votedFor: undefined, commitIndex: 0 });
});

test("dissertation §9.6 an election starts only after a majority grants the PreVote", () => {
  const replica = new TestReplica({ voters: ["A", "B", "C", "D", "E"] });
  replica.campaign();
  replica.step({ type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true });
  assert.equal(replica.status.term, 0);
  const asked = replica.step({ type: "PreVoteResponse", from: "C", to: "A", term: 1, voteGranted: true });
  assert.equal(only(asked, "RequestVote").length, 4);
  assert.equal(replica.status.term, 1);
});

test("dissertation §9.6 a new PreVote round discards the responses to the previous round", () => {
  const replica = new TestReplica({ voters: ["A", "B", "C", "D", "E"] });
  replica.tick(20);
  replica.step({ type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true });
  const askedAgain = only(replica.tick(20), "PreVote").map((message) => message.to);
  assert.ok(askedAgain.includes("B"), "a peer that granted before is asked again");
  replica.step({ type: "PreVoteResponse", from: "C", to: "A", term: 1, voteGranted: true });
  assert.deepEqual([replica.status.role, replica.status.term], ["pre-candidate", 0]);
});

test("dissertation §9.6 a partitioned server keeps sending PreVote and never increments its term", () => {
  const replica = new TestReplica({ past: pastOf([1]) });
  replica.tick(200);
  assert.deepEqual([replica.status.role, replica.status.term], ["pre-candidate", 1]);
});

test("dissertation §9.6 responding to a PreVote does not change the voter's state", () => {
  const voter = new TestReplica({ past: pastOf([1]) });
  voter.now = 1_000;
  const before = voter.status;
  assert.equal(one(voter.step(preVote({ term: 7, lastLogIndex: 1, lastLogTerm: 1 })), "PreVoteResponse").term, 7);
  assert.deepEqual(voter.status, before);
  assert.deepEqual(voter.disk.hardState, { currentTerm: 1, votedFor: undefined, commitIndex: 0 });
});

test("dissertation §9.6 pre-votes are not votes: a server may grant several in one term", () => {
  const voter = new TestReplica({});
  for (const from of ["B", "C"]) {
    assert.equal(one(voter.step(preVote({ term: 1, from })), "PreVoteResponse").voteGranted, true);
  }
  assert.equal(one(voter.step(requestVote({ term: 1, from: "C" })), "RequestVoteResponse").voteGranted, true);
});

test("dissertation §9.6 a pre-vote does not restart the election timer", () => {
  const voter = new TestReplica({});
  let campaigned = false;
  for (let tick = 0; tick < 30; tick++) {
    campaigned ||= only(voter.tick(), "PreVote").length > 0;
    voter.step(preVote({ term: 1 }));
  }
  assert.ok(campaigned);
});

test("dissertation §9.6 a pre-candidate with a stale term adopts the term of a PreVote rejection", () => {
  const replica = new TestReplica({ past: pastOf([1]) });
  replica.tick(20);
  replica.step({ type: "PreVoteResponse", from: "B", to: "A", term: 5, voteGranted: false });
  assert.deepEqual([replica.status.role, replica.status.term], ["follower", 5]);
  const asked = only(replica.tick(20), "PreVote");
  assert.deepEqual([...new Set(asked.map((message) => message.term))], [6]);
});

test("dissertation §9.6 a PreVote that was granted for a different term is not counted", () => {
  const replica = new TestReplica({ past: pastOf([1], { currentTerm: 3 }) });
  replica.tick(20);
  for (const term of [3, 5]) {
    replica.step({ type: "PreVoteResponse", from: "B", to: "A", term, voteGranted: true });
    assert.deepEqual([replica.status.role, replica.status.term], ["pre-candidate", 3]);
  }
});

test("dissertation §9.6 a PreVote for the voter's current term is rejected, even with a newer log", () => {
  const voter = new TestReplica({ past: pastOf([1], { currentTerm: 3 }) });
  voter.now = 1_000;
  const answer = one(voter.step(preVote({ term: 3, lastLogIndex: 9, lastLogTerm: 2 })), "PreVoteResponse");
  assert.equal(answer.voteGranted, false);
});

test("dissertation §9.6 a pre-candidate grants another pre-candidate's PreVote", () => {
  const replica = new TestReplica({});
  replica.campaign();
  assert.equal(one(replica.step(preVote({ term: 1 })), "PreVoteResponse").voteGranted, true);
  assert.equal(replica.status.role, "pre-candidate");
});

test("dissertation §9.6 a pre-candidate becomes a follower when it hears from the leader again", () => {
  const replica = new TestReplica({});
  replica.step(append({ term: 1 }));
  replica.tick(20);
  assert.equal(replica.status.role, "pre-candidate");
  replica.step(append({ term: 1 }));
  assert.deepEqual([replica.status.role, replica.status.leader], ["follower", "B"]);
});

test("dissertation §9.6 a server that recently heard from a leader ignores PreVote", () => {
  const voter = new TestReplica({});
  voter.step(append({ term: 1, entries: log([1]) }));
  voter.now = 899;
  assert.deepEqual(voter.step(preVote({ term: 2, from: "C", lastLogIndex: 9, lastLogTerm: 1 })), []);
});

test("§6 a server that recently heard from a leader ignores RequestVote, even for a higher term", () => {
  const voter = new TestReplica({});
  voter.step(append({ term: 1 }));
  voter.now = 899;
  assert.deepEqual(voter.step(requestVote({ term: 9, from: "C" })), []);
  assert.deepEqual([voter.status.term, voter.status.leader], [1, "B"]);
});

test("§6 leader stickiness expires by the clock, even if a pause caused missed ticks", () => {
  const voter = new TestReplica({});
  voter.step(append({ term: 1 }));
  voter.now = 3_000;
  assert.equal(one(voter.step(requestVote({ term: 2, from: "C" })), "RequestVoteResponse").voteGranted, true);
});

test("§6 a new server without persistent state can vote immediately after it starts", () => {
  const voter = new TestReplica({ now: 0 });
  assert.equal(one(voter.step(requestVote({ term: 1 })), "RequestVoteResponse").voteGranted, true);
});

test("dissertation §6.2 CheckQuorum: a leader steps down after an election timeout without a majority", () => {
  const replica = leader();
  replica.tick(9);
  assert.equal(replica.status.role, "leader");
  replica.tick();
  assert.deepEqual([replica.status.role, replica.status.leader, replica.status.term], ["follower", undefined, 1]);
});

test("dissertation §6.2 CheckQuorum: a leader stays while a majority responds, even if the rest are down", () => {
  const replica = leader({ voters: ["A", "B", "C", "D", "E"] });
  for (let tick = 0; tick < 50; tick++) settle(replica, replica.tick(), ["B", "C"]);
  assert.equal(replica.status.role, "leader");
});

test("dissertation §6.2 CheckQuorum counts AppendEntries rejections as follower activity", () => {
  const replica = leader();
  for (let tick = 0; tick < 50; tick++) {
    const message = only(replica.tick(), "AppendEntries").find(({ to }) => to === "B");
    if (message !== undefined)
      replica.step(accepted(message, { success: false, conflictIndex: 1, conflictTerm: 1, matchIndex: 9 }));
  }
  assert.equal(replica.status.role, "leader");
});

test("dissertation §6.2 CheckQuorum does not count responses from learners", () => {
  const replica = leader({ learners: ["L", "M"] });
  for (let tick = 0; tick < 12; tick++) settle(replica, replica.tick(), ["L", "M"]);
  assert.equal(replica.status.role, "follower");
});

test("dissertation §6.2 CheckQuorum never deposes the only voter", () => {
  const replica = leader({ voters: ["A"] });
  replica.tick(100);
  assert.equal(replica.status.role, "leader");
});

test("dissertation §6.2 a leader deposed by CheckQuorum reports no leader, and later campaigns with PreVote", () => {
  const replica = leader();
  replica.tick(10);
  const refusal = replica.node.propose(new Uint8Array(), replica.now);
  assert.deepEqual(refusal, { accepted: false, reason: "not-leader", leader: undefined });
  assert.deepEqual(replica.tick(9), []);
  assert.ok(only(replica.tick(10), "PreVote").length > 0);
  assert.equal(replica.status.term, 1);
});

test("dissertation §6.2 a server with a higher term rejects a heartbeat, which makes the leader step down", () => {
  const replica = leader();
  const heartbeat = one(replica.tick(), "AppendEntries", "C");
  const stuck = new TestReplica({ id: "C", past: pastOf([], { currentTerm: 8 }) });
  const answer = one(stuck.step(heartbeat), "AppendEntriesResponse");
  replica.step(answer);
  assert.deepEqual([replica.status.role, replica.status.term], ["follower", 8]);
  assert.ok(only(replica.tick(30), "PreVote").some((message) => message.term === 9));
});

test("§5.1 a PreVote with a stale term is rejected with the voter's current term", () => {
  const voter = new TestReplica({ past: pastOf([1, 3]) });
  voter.now = 10_000;
  const answer = one(voter.step(preVote({ term: 2, lastLogIndex: 9, lastLogTerm: 3 })), "PreVoteResponse");
  assert.deepEqual([answer.term, answer.voteGranted], [3, false]);
});
