// The part of a replica's state (raft.ts) that exists only while it leads.
import type { LogIndex, NodeId } from "../entry.ts";
import type { Progress } from "../progress.ts";

export interface LeaderState {
  /** The replication progress of every member except the leader itself (Figure 2). */
  readonly progress: Map<NodeId, Progress>;
  /**
   * The index of the no-op entry that began this leader's term. Until it is committed, the leader doesn't know which
   * entries of earlier terms are committed (§8).
   */
  readonly termStartIndex: LogIndex;
  /** Reads that wait for proof of leadership, oldest first. */
  readonly pendingReads: PendingRead[];
  /** The number of the latest read round: a batch of reads that one exchange of heartbeats confirms (read-index.ts). */
  round: number;
  /** The moving average of the share of requests that followers answered in time (link-quality.ts). Starts at 1. */
  answeredShare: number;
  /** Leadership is being transferred; proposals are refused meanwhile (dissertation §3.10). */
  transfer: LeadershipTransfer | undefined;
  /** A TimeoutNow has been sent in this term. It may arrive at any later time, so the lease is never trusted again. */
  leaseForfeited: boolean;
}

export interface PendingRead {
  readonly context: string;
  /** The follower that forwarded the read, or undefined for a local read. */
  readonly from: NodeId | undefined;
  /** The commit index when the read arrived, but at least `termStartIndex`. */
  readonly readIndex: LogIndex;
  /** The round that confirms this read. It is undefined until the next Ready starts that round. */
  round: number | undefined;
}

export interface LeadershipTransfer {
  readonly target: NodeId;
  elapsedTicks: number;
  /** Ticks since TimeoutNow was last sent; undefined before the first. */
  ticksSinceTimeoutNow: number | undefined;
}
