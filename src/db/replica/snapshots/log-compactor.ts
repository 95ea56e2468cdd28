// Log compaction: drops entries that the engine holds durably and that followers don't need. Raft's snapshot is only a
// SnapshotRef, so this writes one small file, whatever the size of the store.
import { type LogIndex, members, type RaftNode } from "../../../raft/index.ts";
import type { Wal, Work } from "../../wal/index.ts";
import type { ReplicaObserver } from "../observer.ts";
import { encodeSnapshotRef } from "./snapshot-ref.ts";

/** The log on disk goes back two snapshots, so it grows to one and a half times this share of the free space. */
const FREE_SHARE = 1 / 4;
const LOG_BYTES_MIN = 64 * 1024;

export interface CompactionLimits {
  /** The log is compacted when it has this many entries beyond `keepEntries`. */
  readonly snapshotCount: number;
  /** Kept for followers that lag a little. */
  readonly keepEntries: number;
  /** A larger log is compacted to about half, whatever that leaves for followers. */
  readonly logBytesMax: number;
}

export interface StoreInUse {
  readonly engine: string;
  /** The engine holds everything up to this index durably. */
  readonly durableIndex: LogIndex;
  /** The store is being sent to a follower. */
  readonly isStreaming: boolean;
  /** The store had data before the first entry of the log, as backups restored by release 0.1.0 do. */
  readonly beganFull: boolean;
  /** The free bytes of the disk, if it is watched. */
  readonly freeBytes: number;
}

export class LogCompactor {
  private readonly node: RaftNode;
  private readonly wal: Wal;
  private readonly limits: CompactionLimits;
  private readonly observer: ReplicaObserver;

  constructor(node: RaftNode, wal: Wal, limits: CompactionLimits, observer: ReplicaObserver = {}) {
    this.observer = observer;
    this.node = node;
    this.wal = wal;
    this.limits = limits;
  }

  /**
   * The work that makes the next snapshot durable, if one is due; call `done` when it is. While the store is being sent
   * to a follower, only a log that is too large is compacted.
   */
  start(state: StoreInUse): { readonly work: Work; readonly done: () => void } | undefined {
    const { engine, durableIndex } = state;
    const index = this.target(state);
    if (index === undefined) return undefined;
    const ref = encodeSnapshotRef({ engine, appliedIndex: durableIndex });
    const work = this.wal.saveSnapshot(this.node.snapshotAt({ index, state: ref }));
    this.observer.savingSnapshot?.();
    const done = (): void => {
      this.observer.savedSnapshot?.();
      this.node.compact({ index, state: ref, keepEntries: 0 });
    };
    return { work, done };
  }

  private target({ durableIndex, isStreaming, beganFull, freeBytes }: StoreInUse): LogIndex | undefined {
    const { firstIndex, lastApplied, logBytes } = this.node;
    const { snapshotCount, keepEntries, logBytesMax } = this.limits;
    const forgettable = Math.min(durableIndex, lastApplied);
    // If the log began at entry 1, an empty member would replay it and miss the restored data. Force a snapshot.
    if (beganFull && firstIndex === 1 && forgettable >= 1) return 1;
    const isLong = lastApplied - firstIndex + 1 >= snapshotCount + keepEntries && !isStreaming;
    const isLarge =
      logBytes > Math.min(logBytesMax, Math.max(LOG_BYTES_MIN, FREE_SHARE * (freeBytes - this.wal.reserveBytes)));
    if (!isLong && !isLarge) return undefined;
    const kept = isLarge ? Math.min(keepEntries, Math.floor((lastApplied - firstIndex) / 2)) : keepEntries;
    const index = Math.min(forgettable, lastApplied - kept);
    // A member that joined later doesn't know the voters from before it was added. A snapshot must not say that there
    // were none.
    return index >= firstIndex && members(this.node.membershipAt(index)).length > 0 ? index : undefined;
  }
}
