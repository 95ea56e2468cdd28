// Log compaction: drops entries that the engine holds durably and that followers don't need. Raft's snapshot is only a
// reference to the engine (a SnapshotRef), so this writes one small file, whatever the size of the store.
//
// Compaction by entry count never drops entries that an active follower needs. Only the memory and disk limits do, and
// the follower is then served from the WAL if possible (log-retention.ts). Otherwise, a follower that receives a
// snapshot during heavy writes would immediately need another one. Followers do not keep entries for each other, so a
// leader change can cause an additional transfer.
//
// A low disk alone is no reason to drop entries from memory, where they can still serve followers. Without compaction
// under pressure, the disk limit therefore only trims the WAL: it saves a snapshot, which releases old segments, but does
// not pass that snapshot to Raft. A leader may then have entries 100 to 900 in memory, and only 700 to 900 on disk.
import { type LogIndex, members, type RaftNode } from "../../../raft/index.ts";
import { DISK_LOG_BYTES_MIN, LOG_FREE_SHARE } from "../../mvcc/index.ts";
import type { Wal, Work } from "../../wal/index.ts";
import type { LogLimit, ReplicaObserver } from "../observer.ts";
import { ENTRY_HEAP_BYTES } from "../options.ts";
import type { ActiveFollowers } from "./active-followers.ts";
import type { LogRetention } from "./log-retention.ts";
import { encodeSnapshotRef } from "./snapshot-ref.ts";

/**
 * The share of `memoryBytesMax` for the objects of the entries that are retained beyond `snapshotCount + keepEntries`.
 */
const HEAP_SHARE = 1 / 4;
/** The delay before another attempt to save a snapshot on a full disk. */
const RETRY_TICKS = 10;

export interface CompactionLimits {
  /** The log is compacted when it has this many entries beyond `keepEntries`. */
  readonly snapshotCount: number;
  /** The number of entries that are retained for slightly lagging followers. */
  readonly keepEntries: number;
  /** A larger log is compacted even if followers need its entries. */
  readonly logBytesMax: number;
  /** Applies in addition while the cluster has a single member, counting learners. */
  readonly singleMemberLogBytesMax?: number;
  /** The store's memory budget. If it is absent or 0, the heap usage of the entries is not limited. */
  readonly memoryBytesMax?: number;
  /** The log may have this size however little disk space is free. */
  readonly diskLogBytesMin?: number;
  /** If false, the disk limit applies only to the WAL, and not to the entries in memory. */
  readonly compactsUnderPressure?: boolean;
}

export interface StoreInUse {
  readonly engine: string;
  /** The engine holds everything up to this index durably. */
  readonly durableIndex: LogIndex;
  /** Whether the store had data before the first entry of the log, as backups restored by release 0.1.0 do. */
  readonly beganFull: boolean;
  /** The free disk space. Infinity if the host does not measure it. */
  readonly freeBytes: number;
}

/** The work that saves a snapshot. Call `done` when the work has finished. */
interface SnapshotWork {
  readonly work: Work;
  readonly done: () => void;
}

interface Parts {
  readonly node: RaftNode;
  readonly wal: Wal;
  readonly followers: Pick<ActiveFollowers, "poll">;
  readonly retention: Pick<LogRetention, "compact">;
  readonly observer: ReplicaObserver;
}

export class LogCompactor {
  private readonly node: RaftNode;
  private readonly wal: Wal;
  private readonly limits: CompactionLimits;
  private readonly observer: ReplicaObserver;
  private readonly followers: Parts["followers"];
  private readonly retention: Parts["retention"];
  /** The index of the last snapshot that this compactor saved. */
  private savedIndex: LogIndex = 0;
  /** The index of the last snapshot that it passed to Raft. It is below `savedIndex` after the WAL was trimmed. */
  private compactedIndex: LogIndex = 0;
  private ticksUntilRetry = 0;

  constructor({ node, wal, followers, retention, observer }: Parts, limits: CompactionLimits) {
    this.node = node;
    this.wal = wal;
    this.followers = followers;
    this.retention = retention;
    this.observer = observer;
    this.limits = limits;
  }

  /**
   * Whether the WAL has a single segment only because of the disk limit. A log of at least half a segment otherwise
   * always occupies two, counting the spare.
   */
  get hasFreedSecondSegment(): boolean {
    const { node, wal, savedIndex } = this;
    const isTrimmed = savedIndex > this.compactedIndex && savedIndex >= node.firstIndex;
    return isTrimmed && wal.tail.isOnlySegment && node.logBytesAfter(node.firstIndex - 1) >= wal.segmentBytes / 2;
  }

  tick(): void {
    if (this.ticksUntilRetry > 0) this.ticksUntilRetry--;
  }

  /** Returns the work that saves the next snapshot, if one is due. */
  start(state: StoreInUse): SnapshotWork | undefined {
    if (this.limits.compactsUnderPressure !== false) return this.compact(state);
    return this.compact({ ...state, freeBytes: Number.POSITIVE_INFINITY }) ?? this.trimWal(state);
  }

  /** Compacts the log in memory and on disk, if that is due. */
  private compact(state: StoreInUse): SnapshotWork | undefined {
    const { engine, durableIndex, freeBytes } = state;
    const exceededLimit = this.limitExceededAfter(this.node.firstIndex - 1, freeBytes);
    const index = this.target(state, { isLarge: exceededLimit !== undefined });
    if (index === undefined || this.ticksUntilRetry > 0) return undefined;
    if (exceededLimit?.kind === "size" && exceededLimit.bytes < this.limits.logBytesMax)
      this.observer.limitReached?.("single-member log");
    const ref = encodeSnapshotRef({ engine, appliedIndex: durableIndex });
    const dropEntries = (): void => {
      this.compactedIndex = index;
      // A follower may have become active again while the snapshot was being saved.
      const isForced = exceededLimit !== undefined || this.mustDropFirstEntry(state);
      const keepEntries = isForced ? 0 : Math.max(0, index - this.lastUnneeded());
      this.retention.compact({ index, state: ref, keepEntries }, exceededLimit);
    };
    if (index > this.savedIndex) return this.save(index, ref, dropEntries);
    dropEntries(); // a snapshot on disk already covers them
    return undefined;
  }

  /** Releases at least half of the WAL's entries if they exceed the disk limit. */
  private trimWal({ engine, durableIndex, freeBytes }: StoreInUse): SnapshotWork | undefined {
    // Only whole segments can be deleted.
    if (this.wal.tail.isOnlySegment || this.ticksUntilRetry > 0) return undefined;
    const firstIndex = Math.max(this.savedIndex + 1, this.node.firstIndex);
    if (this.node.logBytesAfter(firstIndex - 1) <= this.diskBytesMax(freeBytes)) return undefined;
    const wanted = Math.min(durableIndex, this.node.lastApplied, this.halvingIndex(firstIndex));
    const index = this.snapshotIndex(wanted, firstIndex);
    if (index === undefined) return undefined;
    this.observer.limitReached?.("log on disk");
    return this.save(index, encodeSnapshotRef({ engine, appliedIndex: durableIndex }));
  }

  private save(index: LogIndex, ref: Uint8Array, onSaved?: () => void): SnapshotWork {
    const work = this.wal.saveSnapshot(this.node.snapshotAt({ index, state: ref }));
    this.observer.savingSnapshot?.();
    const done = (): void => {
      // Saving a snapshot is optional work, which a full disk skips instead of failing.
      const wasDiskFull = work.optional?.isSkipped;
      if (wasDiskFull) {
        this.ticksUntilRetry = RETRY_TICKS;
        this.observer.skippedSnapshot?.();
        return;
      }
      this.observer.savedSnapshot?.();
      this.savedIndex = index;
      onSaved?.();
    };
    return { work, done };
  }

  /**
   * Returns the index of the next snapshot, or undefined if none is due. `isLarge` means that a LogLimit is exceeded.
   */
  private target(state: StoreInUse, { isLarge }: { readonly isLarge: boolean }): LogIndex | undefined {
    const { durableIndex, freeBytes } = state;
    const { firstIndex, lastApplied } = this.node;
    const compactable = Math.min(durableIndex, lastApplied);
    if (this.mustDropFirstEntry(state) && compactable >= 1) return 1; // a snapshot of entry 1 alone
    const wanted = isLarge ? this.targetBySize(freeBytes) : this.targetByCount();
    if (wanted === undefined) return undefined;
    const index = Math.min(compactable, wanted);
    if (index <= this.compactedIndex) return undefined;
    return this.snapshotIndex(index, firstIndex);
  }

  /** Returns `index` if a log that starts at `firstIndex` can have a snapshot there. */
  private snapshotIndex(index: LogIndex, firstIndex: LogIndex): LogIndex | undefined {
    // A member that joined later doesn't know the voters from before it was added. A snapshot must not say that there
    // were none.
    return index >= firstIndex && members(this.node.membershipAt(index)).length > 0 ? index : undefined;
  }

  /**
   * Whether entry 1 must be compacted away because the store's data predates the log. Otherwise an empty member would
   * replay the log instead of receiving a snapshot, and miss the restored data.
   */
  private mustDropFirstEntry({ beganFull }: StoreInUse): boolean {
    return beganFull && this.node.firstIndex === 1;
  }

  private targetByCount(): LogIndex | undefined {
    const { firstIndex, lastApplied } = this.node;
    const { snapshotCount, keepEntries } = this.limits;
    const usualIndex = lastApplied - keepEntries;
    const index = Math.min(usualIndex, this.lastUnneeded());
    const hasLaggingFollower = index < usualIndex;
    // The entries that a lagging follower needs don't count towards the length of the log.
    const lastCounted = hasLaggingFollower ? index : lastApplied;
    const length = lastCounted - firstIndex + 1;
    return length >= snapshotCount + keepEntries ? index : undefined;
  }

  /** The last index that no active follower needs; Infinity if there is no such follower. */
  private lastUnneeded(): LogIndex {
    return Math.min(...this.followers.poll().map(({ index }) => index));
  }

  /**
   * Returns an index that drops at least half of the log, except for the entries of followers whose backlog is within
   * the limits.
   */
  private targetBySize(freeBytes: number): LogIndex {
    const affordableIndexes = this.followers
      .poll()
      .map(({ resumeIndex }) => resumeIndex)
      .filter((index) => index > this.compactedIndex && this.limitExceededAfter(index, freeBytes) === undefined);
    return Math.min(this.halvingIndex(this.node.firstIndex), ...affordableIndexes);
  }

  /** Returns an index that leaves at most half of the applied entries from `firstIndex` on. */
  private halvingIndex(firstIndex: LogIndex): LogIndex {
    const { lastApplied } = this.node;
    return lastApplied - Math.min(this.limits.keepEntries, Math.floor((lastApplied - firstIndex) / 2));
  }

  /** Returns the limit that the entries after `index` exceed, if any. */
  private limitExceededAfter(index: LogIndex, freeBytes: number): LogLimit | undefined {
    const { snapshotCount, keepEntries, memoryBytesMax = 0 } = this.limits;
    const logBytesMax = this.currentLogBytesMax();
    const diskBytesMax = this.diskBytesMax(freeBytes);
    const bytes = Math.min(logBytesMax, diskBytesMax);
    if (this.node.logBytesAfter(index) > bytes) return { kind: diskBytesMax < logBytesMax ? "disk" : "size", bytes };
    const extraEntries = this.node.lastApplied - index - snapshotCount - keepEntries;
    const heapBytesMax = HEAP_SHARE * memoryBytesMax;
    if (heapBytesMax > 0 && extraEntries * ENTRY_HEAP_BYTES > heapBytesMax)
      return { kind: "memory", bytes: heapBytesMax };
    return undefined;
  }

  /** The WAL keeps the entries since the second newest snapshot, so its files grow to one and a half times this size. */
  private diskBytesMax(freeBytes: number): number {
    const { diskLogBytesMin = DISK_LOG_BYTES_MIN } = this.limits;
    const availableBytes = freeBytes - this.wal.reserveBytes;
    return Math.max(diskLogBytesMin, LOG_FREE_SHARE * availableBytes);
  }

  private currentLogBytesMax(): number {
    const { logBytesMax, singleMemberLogBytesMax = logBytesMax } = this.limits;
    const isSingleMember = members(this.node.membership).length === 1;
    return isSingleMember ? Math.min(logBytesMax, singleMemberLogBytesMax) : logBytesMax;
  }
}
