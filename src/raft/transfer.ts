// Leadership transfer on the leader's side (dissertation §3.10): bring the target up to date, then ask it to start an
// election.
import { assert } from "../base/index.ts";
import type { NodeId } from "./entry.ts";
import { isVoter } from "./membership.ts";
import { type Raft, resetElectionTimer, send } from "./raft.ts";
import { becomeFollower } from "./roles.ts";

/** Begins a transfer. Until it completes or times out, the leader rejects proposals and doesn't use its lease. */
export function startTransfer(raft: Raft, target: NodeId): void {
  const { leader } = raft;
  if (leader === undefined) return;
  leader.transfer = { target, elapsedTicks: 0, ticksSinceTimeoutNow: undefined };
  sendTimeoutNowIfCaughtUp(raft);
}

/** Gives up leadership without a successor. The followers elect a leader after their timeout, as after a crash. */
export function stepDown(raft: Raft): void {
  if (raft.leader === undefined) return;
  becomeFollower(raft, { term: raft.voting.currentTerm, leader: undefined });
  resetElectionTimer(raft);
}

/**
 * Sends TimeoutNow once the target's log equals the leader's. Repeated every heartbeat interval, because it may be
 * lost.
 */
export function sendTimeoutNowIfCaughtUp(raft: Raft): void {
  const { leader, config, stateMachine } = raft;
  const transfer = leader?.transfer;
  if (leader === undefined || transfer === undefined) return;
  if (!isVoter(stateMachine.memberships.current, transfer.target)) {
    leader.transfer = undefined;
    return;
  }
  const sentLately =
    transfer.ticksSinceTimeoutNow !== undefined && transfer.ticksSinceTimeoutNow < config.heartbeatTicks;
  const caughtUp = leader.progress.get(transfer.target)?.matchIndex === stateMachine.log.lastIndex;
  if (sentLately || !caughtUp) return;
  transfer.ticksSinceTimeoutNow = 0;
  sendTimeoutNow(raft, transfer.target);
}

/**
 * Asks a follower to start an election. Voters grant it their votes even if they have just heard from this leader, so
 * the lease is invalid for the rest of the term.
 */
export function sendTimeoutNow(raft: Raft, to: NodeId): void {
  const { leader, node, voting } = raft;
  assert(leader !== undefined, "only the leader transfers leadership");
  leader.leaseForfeited = true;
  send(raft, { type: "TimeoutNow", from: node.id, to, term: voting.currentTerm });
}
