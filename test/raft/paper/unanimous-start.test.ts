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

test("with the pre-votes of all voters, a restarted node is elected as soon as without the rule", () => {
  assert.equal(electionMs(restarted(), ["B", "C"]), electionMs(restarted({ unanimousStartTicks: 0 }), ["B", "C"]));
});

test("a majority elects it only after the period, and it logs once whom it waits for", () => {
  const warnings: string[] = [];
  const ms = electionMs(restarted({ logger: { info: () => undefined, warn: (line) => warnings.push(line) } }), ["B"]);
  assert.ok(ms >= 10_000 && ms < 12_000, `${ms} ms`);
  assert.deepEqual(warnings, [
    "node A: delays the election for up to 10 s after its start: no answer from C, whose log may be newer",
  ]);
});

test("the rule is off by default", () => {
  assert.ok(electionMs(new TestReplica({ past: pastOf([1]) }), ["B"]) < 2000);
});

test("one refusal stops it, and it supports the node that has refused", () => {
  const replica = restarted();
  settle(replica, preElection(replica), ["B"]);
  replica.step({ type: "PreVoteResponse", from: "C", to: "A", term: 1, voteGranted: false });
  assert.deepEqual([replica.status.role, replica.node.term], ["pre-candidate", 1]);
  const answers = replica.step(preVote({ term: 2, from: "C", lastLogIndex: 2, lastLogTerm: 1 }));
  assert.equal(only(answers, "PreVoteResponse")[0]?.voteGranted, true);
});

test("the period is measured by the clock, so it passes while the process is suspended", () => {
  const replica = restarted();
  replica.now += 10_000;
  assert.ok(electionMs(replica, ["B"]) < 2000);
});

test("a node that starts without a clock counts the period from its first event", () => {
  const node = new RaftNode({ id: "A", seed: 1, ...RULE }, { membership: membershipOf(["A", "B", "C"]) });
  const grant = { type: "PreVoteResponse", from: "B", to: "A", term: 1, voteGranted: true } as const;
  node.campaign(50_000);
  node.step(grant, 59_999);
  assert.equal(node.role, "pre-candidate");
  node.step(grant, 60_000);
  assert.equal(node.role, "candidate");
});

test("a node that has followed a leader replaces it at once when it dies", () => {
  const replica = restarted();
  replica.step(append({ term: 1, prevLogIndex: 1, prevLogTerm: 1 }));
  replica.node.peerDied("B", replica.now);
  settle(replica, replica.drain(), ["C"]);
  assert.equal(replica.status.role, "leader");
});

test("a node that has led needs only a majority", () => {
  const replica = leader(RULE);
  replica.node.stepDown(replica.now);
  assert.ok(electionMs(replica, ["B"]) < 2000);
});

test("a transfer of leadership needs no pre-vote", () => {
  const replica = restarted();
  settle(replica, replica.step({ type: "TimeoutNow", from: "B", to: "A", term: 1 }), ["B"]);
  assert.equal(replica.status.role, "leader");
});

test("learners aren't waited for, so a lone voter isn't delayed", () => {
  assert.ok(electionMs(restarted({ voters: ["A"], learners: ["B"] }), []) < 2000);
});

test("during a change of the membership, the voters of both halves are waited for", () => {
  const membership = { ...membershipOf(["A", "B"]), votersOutgoing: ["A", "B", "C"] };
  const past = { ...pastOf([1]), entries: [{ type: "membership", index: 1, term: 1, membership } as const] };
  assert.ok(electionMs(restarted({ past }), ["B"]) >= 10_000);
});
