// Tests that each single-node invariant detects its violation, and accepts valid states.
import assert from "node:assert/strict";
import test from "node:test";
import { checkInvariants, type Observed, observe } from "./invariants.ts";
import { membershipOf } from "./membership.ts";
import { newProgress } from "./progress.ts";
import { createRaft, type Raft } from "./raft.ts";
import { appendAsLeader, becomeCandidate, becomeFollower, becomeLeader } from "./roles.ts";

function follower(): Raft {
  const raft = createRaft({ id: "A", seed: 1 }, { membership: membershipOf(["A", "B", "C"]) }, 0);
  becomeFollower(raft, { term: 3, leader: "B" });
  return raft;
}

function leader(): Raft {
  const raft = follower();
  becomeCandidate(raft);
  becomeLeader(raft);
  return raft;
}

function progressOfB(raft: Raft) {
  const progress = raft.leader?.progress.get("B");
  assert.ok(progress !== undefined);
  return progress;
}

/** For each invariant: its message, a valid node, and a change that violates the invariant. */
const broken: readonly (readonly [rule: string, node: () => Raft, step: (raft: Raft) => void])[] = [
  [
    "entries are applied only after they were handed out",
    follower,
    ({ stateMachine }) => Object.assign(stateMachine, { lastApplied: 1 }),
  ],
  [
    "only committed entries are handed out for applying",
    follower,
    ({ stateMachine }) => Object.assign(stateMachine, { handedToApply: 1 }),
  ],
  [
    "the commit index lies within the log",
    follower,
    ({ stateMachine }) => Object.assign(stateMachine, { commitIndex: 1 }),
  ],
  [
    "no entry is newer than the current term",
    follower,
    ({ stateMachine }) => stateMachine.log.append([{ type: "no-op", index: 1, term: 9 }]),
  ],
  ["leader state exists exactly while leading", leader, (raft) => Object.assign(raft, { leader: undefined })],
  ["a leader records itself as the leader", leader, ({ voting }) => Object.assign(voting, { leader: "B" })],
  ["only a leader records itself as the leader", follower, ({ voting }) => Object.assign(voting, { leader: "A" })],
  ["a candidate has voted for itself", follower, ({ node }) => Object.assign(node, { role: "candidate" })],
  ["votes are counted only while campaigning", follower, ({ voting }) => voting.votesReceived.set("B", true)],
  ["the leader has no progress entry for itself", leader, (raft) => raft.leader?.progress.set("A", newProgress(1))],
  ["matchIndex < nextIndex", leader, (raft) => Object.assign(progressOfB(raft), { nextIndex: 0 })],
  [
    "matchIndex lies within the leader's log",
    leader,
    (raft) => {
      Object.assign(progressOfB(raft), { matchIndex: 2, nextIndex: 3 });
    },
  ],
  ["nothing beyond the log is sent", leader, (raft) => Object.assign(progressOfB(raft), { nextIndex: 3 })],
  [
    "only the replicate state has inflights",
    leader,
    (raft) => progressOfB(raft).inflights.add({ lastIndex: 1, bytes: 1 }),
  ],
  [
    "in-flight messages have a response timer",
    leader,
    (raft) => {
      progressOfB(raft).state = "replicate";
      progressOfB(raft).inflights.add({ lastIndex: 1, bytes: 1 });
    },
  ],
  [
    "a transfer exists exactly in the snapshot state",
    leader,
    (raft) => Object.assign(progressOfB(raft), { state: "snapshot" }),
  ],
  ["the current term never decreases", follower, ({ voting }) => Object.assign(voting, { currentTerm: 2 })],
  ["one vote a term (§5.2)", leader, ({ voting }) => Object.assign(voting, { votedFor: undefined })],
];

for (const [rule, node, step] of broken) {
  test(`checkInvariants enforces: ${rule}`, () => {
    const raft = node();
    const before = observe(raft);
    checkInvariants(raft, before);
    step(raft);
    assert.throws(() => checkInvariants(raft, before), { message: `invariant violated: ${rule}` });
  });
}

test("checkInvariants enforces: the commit index never decreases", () => {
  const raft = follower();
  const before: Observed = { ...observe(raft), commitIndex: 1 };
  assert.throws(() => checkInvariants(raft, before), {
    message: "invariant violated: the commit index never decreases",
  });
});

test("checkInvariants forbids log truncation only for a node that remains leader (§5.3)", () => {
  const rule = "a leader never removes entries of its log (§5.3)";
  const raft = leader();
  appendAsLeader(raft, { type: "no-op" });
  const before = observe(raft);
  raft.stateMachine.log.truncateFrom(2);
  assert.throws(() => checkInvariants(raft, before), { message: `invariant violated: ${rule}` });
  assert.doesNotThrow(() => checkInvariants(raft, { ...before, role: "candidate" }));
  becomeFollower(raft, { term: raft.voting.currentTerm, leader: undefined });
  assert.doesNotThrow(() => checkInvariants(raft, before));
  assert.doesNotThrow(() => checkInvariants(raft, { ...before, role: "follower" }));
});

test("checkInvariants allows the vote to change in a new term", () => {
  const raft = leader();
  const before = observe(raft);
  becomeFollower(raft, { term: raft.voting.currentTerm + 1, leader: "B" });
  assert.doesNotThrow(() => checkInvariants(raft, before));
});
