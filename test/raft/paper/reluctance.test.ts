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

test("stepDown makes the leader a follower in the same term, without a disk write or a message", () => {
  const { node, now } = leader();
  node.stepDown(now);
  const { role, leader: known, mustSync, messages } = node.ready();
  assert.deepEqual([role, known, node.term, mustSync, messages], ["follower", undefined, 1, false, []]);
});

test("stepDown has no effect on a follower", () => {
  const { node, now } = reluctantFollower();
  node.stepDown(now);
  assert.equal(node.leader, "B");
});

test("setReluctant(true) delays a node's campaign by three election timeouts", () => {
  const follower = reluctantFollower();
  const ticks = follower.node.electionRemainingTicks ?? 0;
  assert.ok(ticks >= 40 && ticks < 50);
  assert.deepEqual(follower.tick(ticks - 1), []);
  assert.equal(only(follower.tick(), "PreVote").length, 2);
});

test("after setReluctant(true), a node votes for others instead of campaigning when the leader dies", () => {
  const follower = reluctantFollower();
  follower.node.peerDied("B", follower.now);
  assert.deepEqual(follower.tick(20), []);
  assert.equal(one(follower.step(requestVote({ term: 2, from: "C" })), "RequestVoteResponse").voteGranted, true);
});

test("setReluctant(true) makes a node ignore TimeoutNow until the flag is cleared", () => {
  const follower = reluctantFollower();
  const timeoutNow = { type: "TimeoutNow", from: "B", to: "A", term: 1 } as const;
  assert.deepEqual(follower.step(timeoutNow), []);
  follower.node.setReluctant(false);
  assert.equal(only(follower.step(timeoutNow), "RequestVote").length, 2);
});
