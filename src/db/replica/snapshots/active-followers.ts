// Tracks the followers for which a leader retains its log.
import type { FollowerPosition, NodeId, RaftNode } from "../../../raft/index.ts";

/** A follower that is silent for this many election timeouts is presumed to be down. */
const SILENT_TIMEOUTS_MAX = 2;
/**
 * The longer limit that applies from the start of a snapshot transfer until the follower has caught up. Writing a whole
 * store can stall the follower's disk, and with it the responses. Giving up then would waste the transfer.
 */
const CATCH_UP_SILENT_TIMEOUTS_MAX = 30;

export class ActiveFollowers {
  private readonly node: RaftNode;
  private readonly lagEntriesMax: number;
  private catchingUp: readonly NodeId[] = [];

  /** A follower has caught up when it is at most `lagEntriesMax` entries behind. */
  constructor(node: RaftNode, lagEntriesMax: number) {
    this.node = node;
    this.lagEntriesMax = lagEntriesMax;
  }

  /** Returns the followers that have responded recently, and updates `isCatchingUp`. */
  poll(): readonly FollowerPosition[] {
    const active = this.node.followerPositions.filter(({ id, silentTimeouts }) => {
      return silentTimeouts < (this.isCatchingUp(id) ? CATCH_UP_SILENT_TIMEOUTS_MAX : SILENT_TIMEOUTS_MAX);
    });
    const caughtUpIndex = this.node.lastApplied - this.lagEntriesMax;
    this.catchingUp = active
      .filter(({ id, index, needsSnapshot }) => needsSnapshot || (this.isCatchingUp(id) && index < caughtUpIndex))
      .map(({ id }) => id);
    return active;
  }

  /** Whether the follower is receiving a snapshot, or the entries that were written during the transfer. */
  isCatchingUp(follower: NodeId): boolean {
    return this.catchingUp.includes(follower);
  }
}
