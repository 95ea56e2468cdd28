// A node's state for operators and tests: a copy, never the state itself.
import type { LogIndex, NodeId, Term } from "./entry.ts";
import type { Membership } from "./membership.ts";
import type { MemberFault } from "./progress.ts";
import type { Raft } from "./raft.ts";
import { hasLease } from "./read-index.ts";
import type { Role } from "./state/node-state.ts";

/** One node at one moment. */
export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  /** The leader of this term as far as this node knows. */
  readonly leader: NodeId | undefined;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly membership: Membership;
  /** Whether the node holds a leader lease, and can therefore serve reads without contacting a quorum. */
  readonly lease: boolean;
  /** The target of a leadership transfer in progress. The leader rejects proposals during the transfer. */
  readonly transferTarget: NodeId | undefined;
  /** Per follower, on the leader only. */
  readonly progress: ReadonlyMap<NodeId, ProgressStatus>;
}

export interface ProgressStatus {
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  /** Consecutive unanswered messages. */
  readonly misses: number;
  /** Set if the follower has lost its log, or its log has diverged. It then receives only heartbeats. */
  readonly fault?: MemberFault;
}

/** How much of the leader's log a follower needs. */
export interface FollowerPosition {
  readonly id: NodeId;
  /** The follower needs the entries after this index: its match index, or the index of the snapshot being sent. */
  readonly index: LogIndex;
  readonly needsSnapshot: boolean;
  /**
   * The time since the follower's last response, in election timeouts. Before its first response, the time counts from
   * the leader's election or the follower's addition.
   */
  readonly silentTimeouts: number;
}

/** Returns the positions of a leader's followers, except those whose log is lost or has diverged. */
export function followerPositionsOf({ leader, config }: Raft): readonly FollowerPosition[] {
  if (leader === undefined) return [];
  const positions: FollowerPosition[] = [];
  for (const [id, progress] of leader.progress) {
    if (progress.fault !== undefined) continue;
    const snapshot = progress.transfer?.snapshot;
    const needsSnapshot = snapshot !== undefined;
    positions.push({
      id,
      index: needsSnapshot ? snapshot.lastIncludedIndex : progress.matchIndex,
      needsSnapshot,
      silentTimeouts: progress.ticksSinceHeard / config.electionTimeoutTicks,
    });
  }
  return positions;
}

export function statusOf(raft: Raft): RaftStatus {
  const { node, voting, stateMachine, leader } = raft;
  return {
    id: node.id,
    role: node.role,
    term: voting.currentTerm,
    votedFor: voting.votedFor,
    leader: voting.leader,
    firstIndex: stateMachine.log.firstIndex,
    lastIndex: stateMachine.log.lastIndex,
    commitIndex: stateMachine.commitIndex,
    lastApplied: stateMachine.lastApplied,
    membership: stateMachine.memberships.current,
    lease: hasLease(raft),
    transferTarget: leader?.transfer?.target,
    progress: progressStatusOf(raft),
  };
}

function progressStatusOf({ leader }: Raft): Map<NodeId, ProgressStatus> {
  const statuses = new Map<NodeId, ProgressStatus>();
  if (leader === undefined) return statuses;
  for (const [id, { matchIndex, nextIndex, state, misses, fault }] of leader.progress) {
    const status = { matchIndex, nextIndex, state, misses };
    statuses.set(id, fault === undefined ? status : { ...status, fault });
  }
  return statuses;
}
