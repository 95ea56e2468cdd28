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

function toldOfDeath(replica: TestReplica, id: string) {
  replica.node.peerDied(id, replica.now);
  return replica.drain();
}

test("the first follower that knows of the leader's death starts an election at once", () => {
  const follower = followerOfB();
  assert.deepEqual(
    only(toldOfDeath(follower, "B"), "PreVote").map(({ to }) => to),
    ["B", "C"],
  );
});

test("the others wait for their turn, and vote meanwhile", () => {
  const follower = followerOfB({ id: "C" });
  assert.deepEqual(toldOfDeath(follower, "B"), []);
  assert.deepEqual(follower.tick(), [], "the next tick may come at once");
  assert.equal(one(follower.step(preVote({ term: 2, from: "A", to: "C" })), "PreVoteResponse").voteGranted, true);
  assert.equal(only(follower.tick(), "PreVote").length, 2);
  assert.equal(
    one(follower.step(requestVote({ term: 2, from: "A", to: "C" })), "RequestVoteResponse").voteGranted,
    true,
  );
});

test("a pre-vote that comes before the news is answered with it", () => {
  const follower = followerOfB({ id: "C" });
  assert.deepEqual(follower.step(preVote({ term: 2, from: "A", to: "C" })), []);
  const answer = one(toldOfDeath(follower, "B"), "PreVoteResponse");
  assert.deepEqual([answer.to, answer.voteGranted], ["A", true]);
});

test("a pre-vote of long ago is not: its refusal would count against the sender's next one", () => {
  const follower = followerOfB({ id: "C" });
  follower.step(preVote({ term: 2, from: "A", to: "C" }));
  for (let beat = 0; beat < 10; beat++) {
    follower.tick();
    follower.step(append({ term: 1, to: "C" }));
  }
  assert.deepEqual(toldOfDeath(follower, "B"), []);
});

test("the death of another follower changes nothing, nor does any where reads trust the clock", () => {
  const follower = followerOfB();
  assert.deepEqual(toldOfDeath(follower, "C"), []);
  assert.equal(follower.status.leader, "B");
  const trusting = followerOfB({ leaseReads: true });
  assert.deepEqual(toldOfDeath(trusting, "B"), []);
  assert.deepEqual(trusting.step(requestVote({ term: 9, from: "C" })), []);
});

test("a leader that was wrongly taken for dead is followed again when it is heard", () => {
  const follower = followerOfB();
  toldOfDeath(follower, "B");
  follower.step(append({ term: 1 }));
  assert.deepEqual([follower.status.role, follower.status.leader, follower.status.term], ["follower", "B", 1]);
});
