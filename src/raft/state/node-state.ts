// Group 1 of a replica's state: the node itself, its role and its timers.
import type { NodeId } from "../entry.ts";

/** The roles of §5.2, and the one that PreVote adds (dissertation §9.6). */
export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

export interface NodeState {
  readonly id: NodeId;
  role: Role;
  /** Ticks since the election timer was last reset (§5.2). */
  electionElapsedTicks: number;
  /** Drawn at every reset, so that split votes are rare (§5.2). */
  randomizedElectionTimeoutTicks: number;
  /**
   * The clock (ms) when this node last heard from a current leader; after a restart, the time of the start. Within an
   * election timeout of it, votes are refused (§6, last paragraph), which makes leader leases safe.
   */
  lastLeaderContactAt: number;
  /**
   * The clock (ms) at the start, until this node follows a leader or leads; then -Infinity. Always -Infinity without
   * `unanimousStartTicks`.
   */
  leaderlessStartAt: number;
  /** Set by the shell: another node should lead, if one can. See RaftNode.setReluctant. */
  isReluctant: boolean;
  /** A leader has contradicted what is committed here. It lasts until the node restarts. See member-fault.ts. */
  hasForked: boolean;
}
