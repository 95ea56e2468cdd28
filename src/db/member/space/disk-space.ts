// Tracks free disk space, which limits the size of the store in addition to the quota and the memory limit.
//
// Problem: a 400 MiB volume fills up long before a 2 GiB quota is reached, and a failed disk write is fatal.
//
// Solution: compaction starts when the store uses half of the space available to it, which leaves the other half for
// the log and for a defragmentation. A single-member cluster also rejects writes before its disk is full. Larger
// clusters don't, because one full disk would then block all writes, although the other members can continue.
import { assert } from "../../../base/index.ts";
import {
  COMMIT_BYTES,
  COMPACTION_POLL_BYTES,
  ROTATION_ROOM_BYTES,
  WRITE_FLOOR_BYTES,
  WRITE_MARGIN_BYTES,
} from "../../mvcc/index.ts";
import { knownFreeBytes } from "../../replica/index.ts";
import type { StoreFormat } from "../ports.ts";
import type { SpaceParts } from "./parts.ts";
import { diskPressure } from "./pressure.ts";

const MIB = 1024 * 1024;
/** Space reserved per live key for its tombstone, because deletions and expirations cannot be rejected. */
const DELETION_BYTES = 128;
/** The most disk space that a write needs in the store, as a multiple of its size. */
const STORE_COPIES = 2;
/** The total disk space that a write needs, as a multiple of its size. The log holds one more copy. */
const WRITE_FACTOR = STORE_COPIES + 1;
const MEASURE_MS = 1000;
const FLUSH_POLL_MS = 2;
/** The disk is measured ahead of schedule if the log or the store grows by this fraction of `guaranteedBytes`. */
const GROWTH_SHARE = 1 / 32;

type Parts = Pick<SpaceParts, "member" | "replica" | "clock" | "storage" | "signal">;

export class DiskSpace {
  /** Disk usage from 0 to 1, scaled to be comparable with quota and memory usage. See `diskPressure`. */
  used = 0;
  /** The free space at the last measurement, minus what the writes then in flight will need in the store. */
  freeBytes = Number.POSITIVE_INFINITY;
  private readonly parts: Parts;
  /** How much more data the store can hold, counting both free disk space and the free pages in its file. */
  private roomBytes = Number.POSITIVE_INFINITY;
  /**
   * The part of `roomBytes` that doesn't depend on reusing free pages. The log can never use the store's free pages,
   * and neither can SQLite's WAL. In lmdb, a large value needs adjacent pages, and a page becomes reusable only a few
   * commits after it was freed.
   */
  private guaranteedBytes = Number.POSITIVE_INFINITY;
  /**
   * The size of the writes that the last measurement missed: those in flight at that time, and those admitted since.
   */
  private unmeasuredBytes = 0;
  /** Whether the store had no unflushed writes and no running compaction at the last measurement. */
  private wasSettled = true;
  /** Whether `reserveFor` is holding back all writes. */
  private isReserved = false;
  private isPolling = false;
  private measured = {
    atMs: Number.NEGATIVE_INFINITY,
    sizeBytes: 0,
    appendedBytes: 0,
    appliedIndex: -1,
    unflushedCommits: 0,
  };

  constructor(parts: Parts) {
    this.parts = parts;
  }

  /** Whether this is a single-member cluster whose disk is nearly full. */
  get isShort(): boolean {
    return this.guaranteedBytes <= WRITE_MARGIN_BYTES && this.isAlone;
  }

  /**
   * Measures the disk again if necessary. Call this after each turn of ReplicaLoop. An idle member skips the
   * measurement, unless a NOSPACE alarm (`isAlarmed`) or a delayed write (`isHolding`) is waiting for free space.
   */
  check({ isAlarmed, isHolding }: { readonly isAlarmed: boolean; readonly isHolding: boolean }): void {
    const { member, clock } = this.parts;
    const { measured } = this;
    const isOld = clock.now() - measured.atMs >= MEASURE_MS;
    // A compaction can hide the growth of the store, but not that of the log.
    const grownBytes = Math.max(
      member.watchable.store.sizeBytes - measured.sizeBytes,
      member.replica.appendedBytes - measured.appendedBytes,
    );
    const hasGrown = grownBytes > GROWTH_SHARE * Math.max(this.guaranteedBytes, MIB);
    const isCompacting = member.watchable.store.compaction === "running";
    const mayHaveChanged = isAlarmed || isCompacting || member.replica.appliedIndex !== measured.appliedIndex;
    if (isHolding || hasGrown || (isOld && mayHaveChanged)) this.measure();
    // Delayed writes may be waiting for earlier writes to reach the disk (see `isBusy`), so commit those early.
    const isSpaceLimited = Number.isFinite(this.roomBytes);
    if (isHolding && this.isAlone && isSpaceLimited) this.parts.replica.commitSoon();
    if (isCompacting && isSpaceLimited) this.measureAfterFlushes();
  }

  /**
   * Measures the disk after each flushed commit of a compaction, because one measurement permits only some deletions
   * (see DeletionBudget). A flush causes no turn of ReplicaLoop, so this polls instead of waiting for the next tick.
   */
  private measureAfterFlushes(): void {
    const { member, clock, signal } = this.parts;
    const { store } = member.watchable;
    if (signal.aborted || store.compaction !== "running") return;
    if (store.unflushedCommits !== this.measured.unflushedCommits) this.measure();
    if (store.unflushedCommits === 0 || this.isPolling || this.freeBytes > COMPACTION_POLL_BYTES) return;
    this.isPolling = true;
    clock.after(FLUSH_POLL_MS, () => {
      this.isPolling = false;
      this.measureAfterFlushes();
    });
  }

  /**
   * Whether a write of `bytes` must wait. It must during `reserveFor`, and when it might not fit together with earlier
   * changes, whose real size on disk is known only after they are flushed and measured.
   */
  isBusy(bytes: number): boolean {
    if (this.isReserved) return true;
    if (this.parts.clock.now() - this.measured.atMs >= MEASURE_MS) this.measure();
    const hasUnmeasuredChanges = this.unmeasuredBytes > 0 || !this.wasSettled;
    const mightNotFit =
      peakBytesOf(this.unmeasuredBytes + bytes, this.parts.member.storeFormat) >= this.guaranteedBytes;
    return hasUnmeasuredChanges && mightNotFit && this.isAlone;
  }

  /** Accounts for a write that was allowed to proceed, until the next measurement includes it. */
  admitted(bytes: number): void {
    this.unmeasuredBytes += bytes;
  }

  /** Holds back all writes while `work` needs the free space. */
  async reserveFor<Result>(work: () => Promise<Result>): Promise<Result> {
    assert(!this.isReserved, "the free space is reserved for one task at a time");
    this.isReserved = true;
    try {
      return await work();
    } finally {
      this.isReserved = false;
      this.measured.atMs = Number.NEGATIVE_INFINITY; // marks the measurement as outdated
    }
  }

  private get isAlone(): boolean {
    return this.parts.member.replica.members().length <= 1;
  }

  private measure(): void {
    const { member, clock, storage } = this.parts;
    const { replica } = member;
    const { store } = member.watchable;
    this.measured = {
      atMs: clock.now(),
      sizeBytes: store.sizeBytes,
      appendedBytes: replica.appendedBytes,
      appliedIndex: replica.appliedIndex,
      unflushedCommits: store.unflushedCommits,
    };
    const reportedBytes = knownFreeBytes(storage.engines);
    if (!Number.isFinite(reportedBytes)) return;

    // While a backup reads the store, new pages exist only in SQLite's WAL. Reserve the space for their checkpoint.
    const storeFile = storage.engines.sizes();
    const freeBytes = Math.max(0, reportedBytes - (storeFile.checkpointBytes ?? 0));
    const disk = { freeBytes, storeFile, log: replica.logNeeds };
    const { roomBytes, guaranteedBytes } = capacityOf(disk, store.liveKeys);
    this.roomBytes = roomBytes;
    this.guaranteedBytes = guaranteedBytes;
    this.used = usageOf(disk);

    const inFlightBytes = replica.unstoredBytes;
    this.freeBytes = freeBytes - STORE_COPIES * inFlightBytes;
    this.unmeasuredBytes = inFlightBytes;
    this.wasSettled = store.pendingWrites === 0 && store.unflushedCommits === 0 && store.compaction === "done";

    // Only a single-member cluster limits its writes to what fits on the disk.
    this.parts.replica.setDiskSpace({
      freeBytes: this.freeBytes,
      roomBytes: this.isAlone ? this.roomBytes / WRITE_FACTOR : Number.POSITIVE_INFINITY,
    });
  }
}

/** The most disk space that writes of `bytes` need. During its checkpoint, one commit is also in SQLite's WAL. */
export function peakBytesOf(bytes: number, format: StoreFormat | undefined): number {
  const walBytes = format === "sqlite" ? STORE_COPIES * Math.min(bytes, COMMIT_BYTES) : 0;
  return WRITE_FACTOR * bytes + walBytes;
}

/** The free space that a member needs to accept writes, in addition to the space for its log. */
export function marginBytesFor(liveKeys: number): number {
  return WRITE_MARGIN_BYTES + DELETION_BYTES * liveKeys;
}

interface DiskMeasurement {
  /** The free space on the file system. */
  readonly freeBytes: number;
  readonly storeFile: { readonly bytesOnDisk: number; readonly bytesInUse: number };
  readonly log: {
    /** The space that the next segment still needs. */
    readonly nextSegmentBytes: number;
    /** The space that must be kept free for that segment now. */
    readonly reserveBytes: number;
  };
}

/** Computes how much more data the store can hold. The results are described at the fields of DiskSpace. */
function capacityOf(disk: DiskMeasurement, liveKeys: number): { roomBytes: number; guaranteedBytes: number } {
  const { freeBytes, log } = disk;
  const availableBytes = freeBytes - log.reserveBytes;
  let roomBytes = availableBytes + freePageBytes(disk) - marginBytesFor(liveKeys);

  // If there is no space for another segment, throttle writes so that old segments are deleted before one is needed.
  const lacksSpaceForSegment = freeBytes < log.nextSegmentBytes + WRITE_FLOOR_BYTES;
  if (lacksSpaceForSegment) roomBytes = Math.min(roomBytes, ROTATION_ROOM_BYTES);

  const isDiskFull = availableBytes < WRITE_FLOOR_BYTES;
  if (isDiskFull) roomBytes = 0;

  return { roomBytes, guaranteedBytes: Math.min(roomBytes, availableBytes - WRITE_FLOOR_BYTES) };
}

/** Computes `DiskSpace.used`. */
function usageOf(disk: DiskMeasurement): number {
  const { freeBytes, storeFile, log } = disk;
  // On a small disk the log's reserve can exceed the free space, so the store gets at least a quarter of that space.
  const availableBytes = Math.max(freeBytes / 4, freeBytes - log.reserveBytes);
  return diskPressure({ bytesInUse: storeFile.bytesInUse, roomBytes: availableBytes + freePageBytes(disk) });
}

function freePageBytes({ storeFile }: DiskMeasurement): number {
  return storeFile.bytesOnDisk - storeFile.bytesInUse;
}
