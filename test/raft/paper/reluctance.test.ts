// An addition to the paper: a node that should not lead, for example because its disk is slow, can step down and be
// marked as "reluctant". A reluctant node still votes, but gives other nodes the chance to campaign first.
import assert from "node:assert/strict";
import { test } from "node:test";
import { append, one, only, requestVote } from "./messages.ts";
import { leader, TestReplica } from "./test-replica.ts";

/** Follows the leader B. */
function reluctantFollower(): TestReplica {
  const follower = new TestReplica({ electionTimeoutTicks: 10 });
  follower.node.setReluctant(true);
  follower.step(append({ term: 1, to: "A" }));
  return follower;
}

test("a leader steps down in its term, without a write or a message", () => {
  const { node, now } = leader();
  node.stepDown(now);
  const { role, leader: known, mustSync, messages } = node.ready();
  assert.deepEqual([role, known, node.term, mustSync, messages], ["follower", undefined, 1, false, []]);
});

test("a follower that is asked to step down keeps its leader", () => {
  const { node, now } = reluctantFollower();
  node.stepDown(now);
  assert.equal(node.leader, "B");
});

test("a reluctant node campaigns three election timeouts late", () => {
  const follower = reluctantFollower();
  const ticks = follower.node.electionRemainingTicks ?? 0;
  assert.ok(ticks >= 40 && ticks < 50);
  assert.deepEqual(follower.tick(ticks - 1), []);
  assert.equal(only(follower.tick(), "PreVote").length, 2);
});

test("a reluctant node leaves a dead leader's place to others, and votes for them", () => {
  const follower = reluctantFollower();
  follower.node.peerDied("B", follower.now);
  assert.deepEqual(follower.tick(20), []);
  assert.equal(one(follower.step(requestVote({ term: 2, from: "C" })), "RequestVoteResponse").voteGranted, true);
});

test("a node ignores a transfer for as long as it is reluctant", () => {
  const follower = reluctantFollower();
  const timeoutNow = { type: "TimeoutNow", from: "B", to: "A", term: 1 } as const;
  assert.deepEqual(follower.step(timeoutNow), []);
  follower.node.setReluctant(false);
  assert.equal(only(follower.step(timeoutNow), "RequestVote").length, 2);
});
