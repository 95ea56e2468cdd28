// An addition to the paper: for a limited time after startup, a node needs pre-votes from all voters before it
// campaigns (src/raft/unanimous-start.ts).
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, membershipOf, RaftNode } from "../../../src/raft/index.ts";
import { append, only, pastOf, preVote } from "./messages.ts";
import { elect, leader, type Setup, settle, TestReplica } from "./test-replica.ts";

const RULE = { unanimousStartTicks: 100 };

function restarted(setup: Setup = {}): TestReplica {
  return new TestReplica({ ...RULE, past: pastOf([1]), ...setup });
}

/** Ticks until the node asks for pre-votes. */
function preElection(replica: TestReplica): Message[] {
  for (;;) {
    const sent = replica.tick();
    if (only(sent, "PreVote").length > 0) return sent;
  }
}

/** Returns how long an election takes, in ms, if only the peers in `from` respond. */
function electionMs(replica: TestReplica, from: readonly string[]): number {
  const began = replica.now;
  elect(replica, from);
  return replica.now - began;
}

test("unanimousStartTicks does not delay an election if all voters grant their pre-votes", () => {
  assert.equal(electionMs(restarted(), ["B", "C"]), electionMs(restarted({ unanimousStartTicks: 0 }), ["B", "C"]));
});

test("unanimousStartTicks delays an election with only a majority, and the missing voter is logged once", () => {
  const warnings: string[] = [];
  const ms = electionMs(restarted({ logger: { info: () => undefined, warn: (line) => warnings.push(line) } }), ["B"]);
  assert.ok(ms >= 10_000 && ms < 12_000, `${ms} ms`);
  assert.deepEqual(warnings, [
    "node A: delays the election for up to 10 s after its start: no response from C, whose log may be newer",
  ]);
});

test("unanimousStartTicks is disabled by default", () => {
  assert.ok(electionMs(new TestReplica({ past: pastOf([1]) }), ["B"]) < 2000);
});

test("unanimousStartTicks: one PreVote rejection blocks a campaign, and the node supports the rejecting voter", () => {
  const replica = restarted();
  settle(replica, preElection(replica), ["B"]);
  replica.step({ type: "PreVoteResponse", from: "C", to: "A", term: 1, voteGranted: false });
  assert.deepEqual([replica.status.role, replica.node.term], ["pre-candidate", 1]);
  const answers = replica.step(preVote({ term: 2, from: "C", lastLogIndex: 2, lastLogTerm: 1 }));
  assert.equal(only(answers, "PreVoteResponse")[0]?.voteGranted, true);
});

test("unanimousStartTicks: the wait is measured by the clock, so it elapses while the process is suspended", () => {
  const replica = restarted();
  replica.now += 10_000;
  assert.ok(electionMs(replica, ["B"]) < 2000);
});

test("unanimousStartTicks: without an initial time, the wait starts at the node's first input", () => {
  const node = new RaftNode({ id: "A", seed: 1, ...RULE }, { membership: membershipOf(["A", "B", "C"]) });
  const grant = { type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true } as const;
  node.campaign(50_000);
  node.step(grant, 59_999);
  assert.equal(node.role, "pre-candidate");
  node.step(grant, 60_000);
  assert.equal(node.role, "candidate");
});

test("unanimousStartTicks does not delay a failover once the node has followed a leader", () => {
  const replica = restarted();
  replica.step(append({ term: 1, prevLogIndex: 1, prevLogTerm: 1 }));
  replica.node.peerDied("B", replica.now);
  settle(replica, replica.drain(), ["C"]);
  assert.equal(replica.status.role, "leader");
});

test("unanimousStartTicks no longer applies once the node has been the leader", () => {
  const replica = leader(RULE);
  replica.node.stepDown(replica.now);
  assert.ok(electionMs(replica, ["B"]) < 2000);
});

test("unanimousStartTicks does not delay a leadership transfer", () => {
  const replica = restarted();
  settle(replica, replica.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 }), ["B"]);
  assert.equal(replica.status.role, "leader");
});

test("unanimousStartTicks ignores learners, so a single voter is not delayed", () => {
  assert.ok(electionMs(restarted({ voters: ["A"], learners: ["B"] }), []) < 2000);
});

test("unanimousStartTicks: in a joint configuration, a node waits for both the old and the new voters", () => {
  const membership = { ...membershipOf(["A", "B"]), votersOutgoing: ["A", "B", "C"] };
  const past = { ...pastOf([1]), entries: [{ type: "membership", index: 1, term: 1, membership } as const] };
  assert.ok(electionMs(restarted({ past }), ["B"]) >= 10_000);
});
