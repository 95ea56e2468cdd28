// Tests how a follower detects that its committed log has diverged ("forked") from the leader's log. This can happen if
// a majority is restored from older disks.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type InitialState, type Message, membershipOf, RaftNode } from "../../../src/raft/index.ts";

const membership = membershipOf(["A", "B", "C"]);
const FROM_LEADER = { from: "A", to: "C", term: 3 };

/** Returns node C as a follower of A in term 3, with committed entries of these terms. Both logs agree on entry 1. */
function follower(terms: number[], past: Partial<InitialState> = {}): RaftNode {
  const entries = terms.map((term, at) => ({ type: "no-op" as const, index: at + 1, term }));
  const hardState = { currentTerm: 3, votedFor: undefined, commitIndex: terms.length };
  const node = new RaftNode({ id: "C", seed: 1 }, { membership, entries, hardState, ...past }, 0);
  node.step(heartbeat(1, 1), 1);
  assert.equal(node.hasForked, false);
  return node;
}

function heartbeat(prevLogIndex: number, prevLogTerm: number): Message {
  const rest = { entries: [], leaderCommit: prevLogIndex, replyWanted: true, sentAt: 0, round: 0 };
  return { type: "AppendEntries", ...FROM_LEADER, prevLogIndex, prevLogTerm, ...rest };
}

/** Returns whether the node serves a read when the leader responds with this read index. */
function serves(node: RaftNode, readIndex: number): boolean {
  node.readIndex("read", 2);
  const asked = node.ready();
  node.advance(asked);
  const request = asked.messages.find(({ type }) => type === "ReadIndexRequest");
  assert.ok(request?.type === "ReadIndexRequest");
  node.step({ type: "ReadIndexResponse", ...FROM_LEADER, context: request.context, readIndex }, 3);
  return node.ready().readStates.length > 0;
}

test("§5.4.3 a follower detects log divergence if the leader has a different term at a committed index", () => {
  const node = follower([1, 2, 2]);
  node.step(heartbeat(2, 3), 2);
  assert.equal(node.hasForked, true);
});

test("§5.4.3 a follower detects log divergence if the leader's term at a compacted index exceeds the snapshot's", () => {
  const snapshot = { lastIncludedIndex: 3, lastIncludedTerm: 2, membership, state: new Uint8Array() };
  const node = follower([1, 2, 2, 2], { snapshot });
  node.step(heartbeat(2, 2), 2);
  assert.equal(node.hasForked, false);
  node.step(heartbeat(2, 3), 2);
  assert.equal(node.hasForked, true);
});

test("§8 a read index below the follower's commit index reveals log divergence, even if the terms match", () => {
  const node = follower([1, 3, 3]);
  assert.deepEqual([serves(node, 2), node.hasForked], [false, true]);
});

test("§8 a read index at a committed entry of an earlier term reveals log divergence", () => {
  const node = follower([1, 2, 2]);
  assert.deepEqual([serves(node, 3), node.hasForked], [false, true]);
});

test("§8 a follower with a matching log serves a read whose read index equals its commit index", () => {
  const node = follower([1, 3, 3]);
  assert.deepEqual([serves(node, 3), node.hasForked], [true, false]);
});
