// An addition to the paper: a follower that knows that its leader is dead need not wait for its election timeout
// (src/raft/leader-death.ts).
import assert from "node:assert/strict";
import { test } from "node:test";
import { append, one, only, preVote, requestVote } from "./messages.ts";
import { type Setup, TestReplica } from "./test-replica.ts";

/** Follows the leader B. */
function followerOfB(setup: Setup = {}): TestReplica {
  const follower = new TestReplica(setup);
  follower.step(append({ term: 1, to: follower.node.status().id }));
  return follower;
}

function reportDeath(replica: TestReplica, id: string) {
  replica.node.peerDied(id, replica.now);
  return replica.drain();
}

test("after peerDied reports the leader's death, the first follower in order campaigns immediately", () => {
  const follower = followerOfB();
  assert.deepEqual(
    only(reportDeath(follower, "B"), "PreVote").map(({ to }) => to),
    ["B", "C"],
  );
});

test("after the leader's death, later followers delay their campaigns and grant votes in the meantime", () => {
  const follower = followerOfB({ id: "C" });
  assert.deepEqual(reportDeath(follower, "B"), []);
  assert.deepEqual(follower.tick(), [], "the next tick may come at once");
  assert.equal(one(follower.step(preVote({ term: 2, from: "A", to: "C" })), "PreVoteResponse").voteGranted, true);
  assert.equal(only(follower.tick(), "PreVote").length, 2);
  assert.equal(
    one(follower.step(requestVote({ term: 2, from: "A", to: "C" })), "RequestVoteResponse").voteGranted,
    true,
  );
});

test("a PreVote that arrives just before the leader's death is reported is granted afterwards", () => {
  const follower = followerOfB({ id: "C" });
  assert.deepEqual(follower.step(preVote({ term: 2, from: "A", to: "C" })), []);
  const answer = one(reportDeath(follower, "B"), "PreVoteResponse");
  assert.deepEqual([answer.to, answer.voteGranted], ["A", true]);
});

test("a PreVote from long before the leader's death gets no response, which could affect a later election", () => {
  const follower = followerOfB({ id: "C" });
  follower.step(preVote({ term: 2, from: "A", to: "C" }));
  for (let beat = 0; beat < 10; beat++) {
    follower.tick();
    follower.step(append({ term: 1, to: "C" }));
  }
  assert.deepEqual(reportDeath(follower, "B"), []);
});

test("peerDied has no effect if the peer is a follower, or if lease reads are enabled", () => {
  const follower = followerOfB();
  assert.deepEqual(reportDeath(follower, "C"), []);
  assert.equal(follower.status.leader, "B");
  const trusting = followerOfB({ leaseReads: true });
  assert.deepEqual(reportDeath(trusting, "B"), []);
  assert.deepEqual(trusting.step(requestVote({ term: 9, from: "C" })), []);
});

test("a follower returns to a leader that was wrongly reported dead when the leader's next message arrives", () => {
  const follower = followerOfB();
  reportDeath(follower, "B");
  follower.step(append({ term: 1 }));
  assert.deepEqual([follower.status.role, follower.status.leader, follower.status.term], ["follower", "B", 1]);
});
