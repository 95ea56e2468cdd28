// A node's timers: elections, heartbeats, resending, CheckQuorum, and the timeout of a transfer.
import type { RaftConfig } from "./config.ts";
import { askForVotes, protectsLeader, startElection } from "./election.ts";
import type { NodeId } from "./entry.ts";
import { noteUnanswered } from "./link-quality.ts";
import { noteMiss, type Progress, presumeLost } from "./progress.ts";
import { isQuorum } from "./quorum.ts";
import { isPromotable, type Raft, resetElectionTimer } from "./raft.ts";
import type { LeaderState } from "./state/leader-state.ts";
import { usesStreamTransport } from "./stream-transport.ts";
import { stepDown } from "./transfer.ts";
import { warnOfSilentVoters } from "./unanimous-start.ts";

/**
 * The extra election timeouts that a node waits if it avoids leadership (RaftNode.setReluctant). The other nodes time
 * out within two, which leaves them time for one election and most of another.
 */
const RELUCTANCE_TIMEOUTS = 3;

/** Advances the node's timers by one tick. The next Ready contains any heartbeats and retries that became due. */
export function handleTick(raft: Raft): void {
  if (raft.leader !== undefined) tickLeader(raft);
  else tickElectionTimer(raft);
}

/**
 * Starts an election when the election timeout expires (§5.2). If ticks have run faster than the clock, the leader's
 * lease may still be valid. The node then waits, because it must not vote for any candidate yet, including itself.
 */
function tickElectionTimer(raft: Raft): void {
  const { node } = raft;
  node.electionElapsedTicks++;
  if (isVoteRetryDue(raft)) askForVotes(raft);
  if (node.electionElapsedTicks < node.randomizedElectionTimeoutTicks + reluctanceTicks(raft)) return;
  warnOfSilentVoters(raft);
  if (!isPromotable(raft)) resetElectionTimer(raft);
  else if (!protectsLeader(raft)) startElection(raft, "pre-vote");
}

/** The ticks that a reluctant node adds to its election timeout. */
export function reluctanceTicks({ node, config }: Raft): number {
  return node.isReluctant ? RELUCTANCE_TIMEOUTS * config.electionTimeoutTicks : 0;
}

/** Whether to repeat the vote requests. A candidate retries twice, so that a lost message doesn't cost an election. */
function isVoteRetryDue({ node, config }: Raft): boolean {
  const { electionElapsedTicks: elapsed, role } = node;
  return role !== "follower" && (elapsed === config.resendTicks || elapsed === 3 * config.resendTicks);
}

function tickLeader(raft: Raft): void {
  const { leader, config } = raft;
  if (leader === undefined) return;
  for (const progress of leader.progress.values()) tickProgress(leader, progress, config);
  tickTransfer(raft);
  if (!hasActiveQuorum(raft)) {
    // CheckQuorum (dissertation §6.2): a leader cut off from its quorum steps down, so that its clients can look
    // elsewhere.
    stepDown(raft);
  }
}

function tickProgress(leader: LeaderState, progress: Progress, config: RaftConfig): void {
  progress.ticksSinceSent++;
  progress.ticksSinceHeard++;
  if (usesStreamTransport(config)) progress.ticksSinceOvertaking++;
  if (progress.awaitingTicks === undefined) return;
  progress.awaitingTicks++;
  if (progress.awaitingTicks < config.resendTicks) return;
  // The response is overdue. On a stream, the request may still be queued, whereas a datagram must be sent again. A
  // follower that keeps missing responses counts as unresponsive after `silenceTicks`.
  const silenceTicks = config.electionTimeoutTicks / 2;
  if (usesStreamTransport(config)) noteMiss(progress, silenceTicks);
  else presumeLost(progress, silenceTicks);
  noteUnanswered(leader, progress);
}

/** Dissertation §3.10: after an election timeout the transfer is given up and the old leader serves again. */
function tickTransfer(raft: Raft): void {
  const { leader, config } = raft;
  const transfer = leader?.transfer;
  if (leader === undefined || transfer === undefined) return;
  transfer.elapsedTicks++;
  if (transfer.ticksSinceTimeoutNow !== undefined) transfer.ticksSinceTimeoutNow++;
  if (transfer.elapsedTicks >= config.electionTimeoutTicks) leader.transfer = undefined;
}

/** Whether the leader and the followers that have responded within an election timeout form a quorum. */
function hasActiveQuorum(raft: Raft): boolean {
  const { leader, config, stateMachine, node } = raft;
  if (leader === undefined) return false;
  const silentTicks = (id: NodeId) => leader.progress.get(id)?.ticksSinceHeard ?? Number.POSITIVE_INFINITY;
  const has = (id: NodeId) => id === node.id || silentTicks(id) < config.electionTimeoutTicks;
  return isQuorum(stateMachine.memberships.current, { has });
}
