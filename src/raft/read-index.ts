// Linearizable reads without writing to the log: read-index (dissertation §6.4) and leader leases (§6.4.1).

import { hasCommittedInTerm } from "./commit.ts";
import { voteProtectionMs } from "./election.ts";
import type { LogIndex, NodeId } from "./entry.ts";
import { contradictsCommitted, noteFork } from "./member-fault.ts";
import type { ReadIndexResponse } from "./messages.ts";
import { isQuorum, quorumValue } from "./quorum.ts";
import { type Raft, send } from "./raft.ts";

/**
 * The leader accepts a read. It waits for a round of heartbeats, unless there is a valid lease, or its own request
 * confirms the leader.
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
 * A follower's request has the leader's term (receive.ts), so the follower was in that term after its read began. The
 * answer to a heartbeat would prove no more. If the two are a quorum, no later leader had been elected by then.
 */
function isConfirmedBy({ node, stateMachine }: Raft, follower: NodeId | undefined): boolean {
  const has = (id: NodeId) => id === node.id || id === follower;
  return follower !== undefined && isQuorum(stateMachine.memberships.current, { has });
}

/** Answers the reads whose round a quorum has confirmed; under a valid lease all of them. */
export function releaseReads(raft: Raft): void {
  const { leader, stateMachine } = raft;
  if (leader === undefined || leader.pendingReads.length === 0) return;
  if (!hasCommittedInTerm(raft)) return;
  const confirmed = hasLease(raft)
    ? Number.POSITIVE_INFINITY
    : quorumValue(stateMachine.memberships.current, (id) => confirmedRound(raft, id));
  // A read without a round is younger than every round that could have confirmed it.
  const isConfirmed = (round: number | undefined) => confirmed >= (round ?? Number.POSITIVE_INFINITY);
  while (isConfirmed(leader.pendingReads[0]?.round) && leader.pendingReads.length > 0) {
    const read = leader.pendingReads.shift();
    if (read !== undefined) answerRead(raft, read);
  }
}

/**
 * Whether no other leader can have been elected yet: a quorum answered something that was sent so recently that it
 * still refuses votes (§6), even if its clocks run faster than ours by the stated bound. Sending time counts, not
 * arrival of the answer (dissertation §6.4.1), and `now`, not ticks: a paused process must not trust its own count.
 */
export function leadsByClock(raft: Raft, now = raft.now): boolean {
  const { leader, config } = raft;
  if (leader === undefined || leader.leaseForfeited || leader.transfer !== undefined) return false;
  return now - ledAt(raft) < voteProtectionMs(raft) * (1 - config.clockDriftMax);
}

/**
 * The latest time at which the leader sent a message that a quorum has answered: no other node led then. Infinity if it
 * is a quorum by itself.
 */
export function ledAt({ leader, stateMachine, node }: Raft): number {
  if (leader === undefined) return Number.NEGATIVE_INFINITY;
  return quorumValue(stateMachine.memberships.current, (id) =>
    id === node.id ? Number.POSITIVE_INFINITY : (leader.progress.get(id)?.ackedSentAt ?? Number.NEGATIVE_INFINITY),
  );
}

/** Whether reads need no message: only if the settings trust the clocks. */
export function hasLease(raft: Raft): boolean {
  return raft.config.leaseReads && leadsByClock(raft);
}

/**
 * Forwards a follower's read to its leader. Responses may be lost, so only the latest `pendingReadsMax` requests are
 * kept.
 */
export function forwardRead(raft: Raft, context: string, leader: NodeId): void {
  const { forwardedReads, config, node, now, voting } = raft;
  const { contexts, life } = forwardedReads;
  const [oldest] = contexts.keys();
  if (oldest !== undefined && contexts.size >= config.pendingReadsMax) contexts.delete(oldest);
  const onWire = `${context}#${life}.${now}.${++forwardedReads.count}`;
  contexts.set(onWire, { context, commitIndex: raft.stateMachine.commitIndex });
  send(raft, { type: "ReadIndexRequest", from: node.id, to: leader, term: voting.currentTerm, context: onWire });
}

/** The leader's answer. A duplicate, or an answer to an earlier run of this node, is too old for a current read. */
export function takeForwardedRead(raft: Raft, { from, term, context: onWire, readIndex }: ReadIndexResponse): void {
  const { contexts } = raft.forwardedReads;
  const read = contexts.get(onWire);
  if (read === undefined) return;
  contexts.delete(onWire);
  // A read index is an entry of the leader's term, and follows all that was committed before the read began. A leader
  // whose log is only shorter than this one shows the fork in no other way.
  const position = { prevLogIndex: readIndex, prevLogTerm: term, entries: [] };
  if (readIndex < read.commitIndex || contradictsCommitted(raft, position)) noteFork(raft, from);
  else raft.outbox.readStates.push({ context: read.context, readIndex });
}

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
