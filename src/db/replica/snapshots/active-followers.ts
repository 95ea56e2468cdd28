// Tracks the followers for which a leader retains its log.
import type { FollowerPosition, LogIndex, NodeId, RaftNode } from "../../../raft/index.ts";
import type { SnapshotSender } from "./snapshot-sender.ts";
import type { WalArchive } from "./wal-archive.ts";

/** A follower that is silent for this many election timeouts is presumed to be down. */
const SILENT_TIMEOUTS_MAX = 2;
/**
 * The longer limit that applies from the start of a snapshot transfer until the follower has caught up. Writing a whole
 * store can stall the follower's disk, and with it the responses. Giving up then would waste the transfer.
 */
const CATCH_UP_SILENT_TIMEOUTS_MAX = 30;

export interface ActiveFollower extends FollowerPosition {
  /**
   * The index after which the follower needs the log. It differs from `index` during a transfer, because the store that
   * is being sent is usually newer than Raft's snapshot.
   */
  readonly resumeIndex: LogIndex;
  /** Whether the follower is receiving a snapshot, the entries that followed it, or entries from the WAL. */
  readonly isCatchingUp: boolean;
}

interface Parts {
  readonly node: RaftNode;
  readonly sender: Pick<SnapshotSender, "resumeIndexOf">;
  readonly archive: Pick<WalArchive, "isServing">;
}

export class ActiveFollowers {
  private readonly parts: Parts;
  private readonly lagEntriesMax: number;
  /** The result of the last poll. */
  private active: readonly ActiveFollower[] = [];

  /** A follower has caught up when it is at most `lagEntriesMax` entries behind, in the newer half of the log. */
  constructor(parts: Parts, lagEntriesMax: number) {
    this.parts = parts;
    this.lagEntriesMax = lagEntriesMax;
  }

  /** Returns the followers that have responded recently. */
  poll(): readonly ActiveFollower[] {
    const positions = this.parts.node.followerPositions.filter(({ id, silentTimeouts }) => {
      return silentTimeouts < (this.wasCatchingUp(id) ? CATCH_UP_SILENT_TIMEOUTS_MAX : SILENT_TIMEOUTS_MAX);
    });
    this.active = positions.map((position) => ({
      ...position,
      resumeIndex: this.resumeIndexOf(position),
      isCatchingUp: this.isFarBehind(position),
    }));
    return this.active;
  }

  private wasCatchingUp(follower: NodeId): boolean {
    return this.active.some(({ id, isCatchingUp }) => id === follower && isCatchingUp);
  }

  private resumeIndexOf({ id, index, needsSnapshot }: FollowerPosition): LogIndex {
    const previousIndex = this.active.find((follower) => follower.id === id)?.resumeIndex ?? index;
    // A transfer can time out while a follower with a stalled disk is still installing its store.
    if (needsSnapshot) return this.parts.sender.resumeIndexOf(id) ?? previousIndex;
    // Each new connection resets a learner's index to 0 until it responds, but it has usually kept its log.
    return index === 0 ? previousIndex : index;
  }

  private isFarBehind({ id, index, needsSnapshot }: FollowerPosition): boolean {
    const { node, archive } = this.parts;
    if (needsSnapshot || archive.isServing(id)) return true;
    // With large values, `lagEntriesMax` entries can be more than the log in memory holds. A follower that has only just
    // reached that log is then almost at the size limit, and the next compaction could cut it off.
    const halfOfLog = Math.floor((node.lastApplied - node.firstIndex + 1) / 2);
    return this.wasCatchingUp(id) && index < node.lastApplied - Math.min(this.lagEntriesMax, halfOfLog);
  }
}
