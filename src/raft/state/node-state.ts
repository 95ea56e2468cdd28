// The part of a replica's state (raft.ts) that holds its id, its role and its election timer.
import type { NodeId } from "../entry.ts";

/** The roles of §5.2, and the one that PreVote adds (dissertation §9.6). */
export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

export interface NodeState {
  readonly id: NodeId;
  role: Role;
  /** Ticks since the election timer was last reset (§5.2). */
  electionElapsedTicks: number;
  /** Chosen at random at every reset, so that split votes are rare (§5.2). */
  randomizedElectionTimeoutTicks: number;
  /**
   * The time (ms) at which this node last heard from a current leader, or restarted. The node rejects vote requests for
   * up to an election timeout afterwards (§6, last paragraph), which makes leader leases safe.
   */
  lastLeaderContactAt: number;
  /**
   * The time (ms) at which this node started. For `unanimousStartTicks` afterwards, it needs the pre-vote of every
   * voter. The value is -Infinity if that rule is disabled, and once the node has followed a leader or has led.
   */
  leaderlessStartAt: number;
  /** Whether this node leaves leadership to others if possible. See RaftNode.setReluctant. */
  isReluctant: boolean;
  /** Whether a leader's log has contradicted entries committed here (member-fault.ts). Only a restart clears it. */
  hasForked: boolean;
}
