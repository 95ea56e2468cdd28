// Linearizable reads without writing to the log: read-index (dissertation §6.4) and leader leases (§6.4.1).
//
// The leader confirms reads in batches, called rounds. Its appends carry the current round number, and followers echo
// it. When a quorum has echoed a round, the leader knows that it still led after the reads of that round had arrived.

import { hasCommittedInTerm } from "./commit.ts";
import { voteProtectionMs } from "./election.ts";
import type { LogIndex, NodeId } from "./entry.ts";
import { contradictsCommittedEntry, noteFork } from "./member-fault.ts";
import type { ReadIndexResponse } from "./messages.ts";
import { isQuorum, quorumValue } from "./quorum.ts";
import { type Raft, send } from "./raft.ts";

/**
 * Accepts a read on the leader. `from` is the follower that forwarded the read, or undefined for a local read. The read
 * waits for a round of heartbeats, unless the lease is valid, or the leader and that follower form a quorum.
 */
export function enqueueRead(raft: Raft, read: { context: string; from: NodeId | undefined }): void {
  const { leader, stateMachine } = raft;
  if (leader === undefined) return;
  // §8: until an entry of this term is committed the leader may not know everything that is committed.
  const readIndex = hasCommittedInTerm(raft) ? stateMachine.commitIndex : leader.termStartIndex;
  if (hasCommittedInTerm(raft) && isConfirmedBy(raft, read.from)) return answerRead(raft, { ...read, readIndex });
  leader.pendingReads.push({ context: read.context, from: read.from, readIndex, round: undefined });
  releaseReads(raft);
}

/**
 * Whether a forwarded read confirms leadership without a round of heartbeats. The request has the leader's term
 * (receive.ts checks that), so the follower was still in that term after the read began. A heartbeat response would
 * prove no more. If the leader and the follower form a quorum, no later leader had been elected by then.
 */
function isConfirmedBy({ node, stateMachine }: Raft, follower: NodeId | undefined): boolean {
  const has = (id: NodeId) => id === node.id || id === follower;
  return follower !== undefined && isQuorum(stateMachine.memberships.current, { has });
}

/** Responds to the pending reads whose round a quorum has confirmed, or to all of them if the lease is valid. */
export function releaseReads(raft: Raft): void {
  const { leader, stateMachine } = raft;
  if (leader === undefined || leader.pendingReads.length === 0) return;
  if (!hasCommittedInTerm(raft)) return;
  // Find the highest confirmed round. A valid lease confirms every round, including future ones.
  const confirmed = hasLease(raft)
    ? Number.POSITIVE_INFINITY
    : quorumValue(stateMachine.memberships.current, (id) => confirmedRound(raft, id));
  // A read that has no round yet arrived after the latest round began, so only the lease can confirm it.
  const isConfirmed = (round: number | undefined) => confirmed >= (round ?? Number.POSITIVE_INFINITY);
  while (leader.pendingReads.length > 0 && isConfirmed(leader.pendingReads[0]?.round)) {
    const read = leader.pendingReads.shift();
    if (read !== undefined) answerRead(raft, read);
  }
}

/**
 * Whether the clock proves that no other leader can have been elected yet. That holds if a quorum has acknowledged a
 * message so recent that those voters still reject vote requests (§6), even if their clocks run faster by
 * `clockDriftMax`. The period starts when the message was sent, not when the response arrived (dissertation §6.4.1). It
 * is measured with `now` rather than in ticks, because a paused process misses ticks.
 */
export function leadsByClock(raft: Raft, now = raft.now): boolean {
  const { leader, config } = raft;
  if (leader === undefined || leader.leaseForfeited || leader.transfer !== undefined) return false;
  return now - ledAt(raft) < voteProtectionMs(raft) * (1 - config.clockDriftMax);
}

/**
 * Returns the latest time (ms) at which this node certainly led: the send time of the newest message that a quorum has
 * acknowledged. Returns Infinity if this node alone is a quorum, and -Infinity if there is no such time.
 */
export function ledAt({ leader, stateMachine, node }: Raft): number {
  if (leader === undefined) return Number.NEGATIVE_INFINITY;
  return quorumValue(stateMachine.memberships.current, (id) =>
    id === node.id ? Number.POSITIVE_INFINITY : (leader.progress.get(id)?.ackedSentAt ?? Number.NEGATIVE_INFINITY),
  );
}

/** Whether the leader may serve reads without contacting a quorum. This requires the `leaseReads` setting. */
export function hasLease(raft: Raft): boolean {
  return raft.config.leaseReads && leadsByClock(raft);
}

/**
 * Forwards a follower's read to its leader. Responses may be lost, so only the latest `pendingReadsMax` requests are
 * kept.
 */
export function forwardRead(raft: Raft, context: string, leader: NodeId): void {
  const { forwardedReads, config, node, now, voting } = raft;
  const { contexts, runId } = forwardedReads;
  const [oldest] = contexts.keys();
  if (oldest !== undefined && contexts.size >= config.pendingReadsMax) contexts.delete(oldest);
  // The suffix makes the context unique across retries and restarts, so that a stale response matches no request.
  const onWire = `${context}#${runId}.${now}.${++forwardedReads.count}`;
  contexts.set(onWire, { context, commitIndex: raft.stateMachine.commitIndex });
  send(raft, { type: "ReadIndexRequest", from: node.id, to: leader, term: voting.currentTerm, context: onWire });
}

/**
 * Completes a forwarded read with the leader's response. Duplicates, and responses to requests from before a restart,
 * are ignored, because their read index may be too old.
 */
export function takeForwardedRead(raft: Raft, { from, term, context: onWire, readIndex }: ReadIndexResponse): void {
  const { contexts } = raft.forwardedReads;
  const read = contexts.get(onWire);
  if (read === undefined) return;
  contexts.delete(onWire);
  // A read index points to an entry of the leader's term, and is at least the commit index from when the read began.
  // Otherwise the two logs have diverged. If the leader's log is merely shorter than ours, only this check detects it.
  const hasDiverged = readIndex < read.commitIndex || contradictsCommittedEntry(raft, readIndex, term);
  if (hasDiverged) noteFork(raft, from);
  else raft.outbox.readStates.push({ context: read.context, readIndex });
}

/** The latest round that a voter has echoed, or 0 if none. The leader confirms its own round by starting it. */
function confirmedRound(raft: Raft, id: NodeId): number {
  if (id === raft.node.id) return raft.leader?.round ?? 0;
  return raft.leader?.progress.get(id)?.ackedRound ?? 0;
}

function answerRead(raft: Raft, read: { context: string; from: NodeId | undefined; readIndex: LogIndex }): void {
  const { context, from, readIndex } = read;
  if (from === undefined) {
    raft.outbox.readStates.push({ context, readIndex });
  } else {
    const { node, voting } = raft;
    send(raft, { type: "ReadIndexResponse", from: node.id, to: from, term: voting.currentTerm, context, readIndex });
  }
}
