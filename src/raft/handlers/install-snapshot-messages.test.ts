// Tests the side effects of the snapshot handlers: freeing buffered chunks, and updating the link quality estimate.
import assert from "node:assert/strict";
import test from "node:test";
import { membershipOf } from "../membership.ts";
import type { InstallSnapshot } from "../messages.ts";
import { becomeSnapshot } from "../progress.ts";
import { createRaft, type Raft } from "../raft.ts";
import { becomeCandidate, becomeFollower, becomeLeader } from "../roles.ts";
import { handleAppendEntries } from "./append-entries-messages.ts";
import { handleInstallSnapshot, handleInstallSnapshotResponse } from "./install-snapshot-messages.ts";

const membership = membershipOf(["A", "B", "C"]);
const proof = { sentAt: 0, round: 0 };

function follower(): Raft {
  const raft = createRaft({ id: "A", seed: 1 }, { membership }, 0);
  becomeFollower(raft, { term: 1, leader: "B" });
  return raft;
}

function chunk(offset: number): InstallSnapshot {
  const snapshot = { lastIncludedIndex: 2, lastIncludedTerm: 1, membership, totalBytes: 4 };
  const bytes = new Uint8Array(2);
  return { type: "InstallSnapshot", from: "B", to: "A", term: 1, ...proof, ...snapshot, offset, chunk: bytes };
}

test("§7 buffered snapshot chunks are freed when the snapshot is installed", () => {
  const raft = follower();
  handleInstallSnapshot(raft, chunk(0));
  assert.equal(raft.stateMachine.incoming?.offset, 2);
  handleInstallSnapshot(raft, chunk(2));
  assert.equal(raft.stateMachine.snapshot?.state.byteLength, 4);
  assert.equal(raft.stateMachine.incoming, undefined);
});

test("§7 buffered snapshot chunks are freed when AppendEntries has made the snapshot unnecessary", () => {
  const raft = follower();
  handleInstallSnapshot(raft, chunk(0));
  const entries = [1, 2].map((index) => ({ type: "no-op", index, term: 1 }) as const);
  const log = { prevLogIndex: 0, prevLogTerm: 0, entries, leaderCommit: 2, replyWanted: true };
  handleAppendEntries(raft, { type: "AppendEntries", from: "B", to: "A", term: 1, ...proof, ...log });
  assert.equal(raft.stateMachine.commitIndex, 2);
  handleInstallSnapshot(raft, chunk(2));
  assert.equal(raft.stateMachine.incoming, undefined);
});

test("an InstallSnapshot response updates the link quality estimate like an AppendEntries response", () => {
  const raft = follower();
  becomeCandidate(raft);
  becomeLeader(raft);
  const progress = raft.leader?.progress.get("B");
  assert.ok(raft.leader !== undefined && progress !== undefined);
  becomeSnapshot(progress, { lastIncludedIndex: 1, lastIncludedTerm: 1, membership, state: new Uint8Array(4) });
  progress.awaitingTicks = 0;
  raft.leader.answeredShare = 0.5;
  const answer = { lastIncludedIndex: 1, nextOffset: 2, done: false, matchIndex: 0 };
  const { currentTerm: term } = raft.voting;
  handleInstallSnapshotResponse(raft, {
    type: "InstallSnapshotResponse",
    from: "B",
    to: "A",
    term,
    ...proof,
    ...answer,
  });
  assert.equal(progress.transfer?.offset, 2);
  assert.ok(raft.leader.answeredShare > 0.5);
});
