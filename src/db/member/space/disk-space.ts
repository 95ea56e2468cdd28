// The room on a member's disk, as a third limit beside the quota and the memory.
//
// Problem: a volume of 400 MiB is full long before a quota of 2 GiB, and a member that can't write stops for good.
//
// Idea: the disk counts as under pressure when the store has taken half of what it could, so that the other half is
// left for the log and for a defragmentation. A lone member also refuses writes before the disk is full. In a cluster
// that would stop all members for one disk, while the others can continue without this one.
import { assert, isSystemError } from "../../../base/index.ts";
import type { SpaceParts } from "./parts.ts";
import { diskPressure } from "./pressure.ts";

const MIB = 1024 * 1024;
/** For the pages that a deletion or a compaction copies, and for the small files. */
const MARGIN_BYTES = 8 * MIB;
/** A deletion adds a row for each key, and no deletion or expiry can be refused. */
const DELETION_BYTES = 128;
/** Enough for the largest write, or for the defragmentation of a store that has been emptied. */
const FREE_BYTES_MIN = 6 * MIB;
/** The writes that fit into this room are less than half a segment of the log. */
const ROTATION_BYTES = 12 * MIB;
/** A write takes its bytes once in the log, and up to twice in the store's pages. */
const WRITE_FACTOR = 3;
const MEASURE_MS = 1000;
/** It is measured earlier when the log or the store has grown by this share of the room. */
const GROWTH_SHARE = 1 / 32;

type Parts = Pick<SpaceParts, "member" | "replica" | "clock" | "storage">;

export class DiskSpace {
  /** On the scale of the other limits: see `diskPressure`. */
  used = 0;
  /** What stays free once the store has the writes that were in flight at the last measurement. */
  freeBytes = Number.POSITIVE_INFINITY;
  private readonly parts: Parts;
  /** What the store could still take. */
  private roomBytes = Number.POSITIVE_INFINITY;
  /**
   * The part of it that writes in flight can rely on. The log can't use the free pages of the store's file, and the
   * store may not: a large value needs adjacent pages, and a page is reused only some commits after it was freed.
   */
  private certainBytes = Number.POSITIVE_INFINITY;
  /** The writes that the last measurement doesn't show: those in flight then, and those admitted since. */
  private unmeasuredBytes = 0;
  /** The last measurement has seen every change of the store, also the pages that a compaction frees. */
  private wasSettled = true;
  private isReserved = false;
  private measured = { atMs: Number.NEGATIVE_INFINITY, sizeBytes: 0, appendedBytes: 0, appliedIndex: -1 };

  constructor(parts: Parts) {
    this.parts = parts;
  }

  /** Whether a lone member is at the end of its disk. */
  get isShort(): boolean {
    return this.certainBytes <= MARGIN_BYTES && this.isAlone;
  }

  /** Call it after each turn. An idle member measures nothing, unless an alarm or a write waits for room. */
  check({ isAlarmed, isHolding }: { readonly isAlarmed: boolean; readonly isHolding: boolean }): void {
    const { member, clock } = this.parts;
    const { measured } = this;
    const isOld = clock.now() - measured.atMs >= MEASURE_MS;
    // A compaction can hide the growth of the store, but not that of the log.
    const grownBytes = Math.max(
      member.watchable.store.sizeBytes - measured.sizeBytes,
      member.replica.appendedBytes - measured.appendedBytes,
    );
    const hasGrown = grownBytes > GROWTH_SHARE * Math.max(this.certainBytes, MIB);
    const mayHaveChanged = isAlarmed || member.replica.appliedIndex !== measured.appliedIndex;
    if (isHolding || hasGrown || (isOld && mayHaveChanged)) this.measure();
    if (isHolding && this.isAlone && Number.isFinite(this.roomBytes)) this.parts.replica.commitSoon();
  }

  /** Whether a write of `bytes` must wait until earlier changes have reached the disk, which shows what they take. */
  isBusy(bytes: number): boolean {
    if (this.isReserved) return true;
    if (this.parts.clock.now() - this.measured.atMs >= MEASURE_MS) this.measure();
    const isPending = this.unmeasuredBytes > 0 || !this.wasSettled;
    return isPending && WRITE_FACTOR * (this.unmeasuredBytes + bytes) >= this.certainBytes && this.isAlone;
  }

  admitted(bytes: number): void {
    this.unmeasuredBytes += bytes;
  }

  /** Holds back all writes while `work` needs the free space. */
  async reserveFor<Result>(work: () => Promise<Result>): Promise<Result> {
    assert(!this.isReserved, "the free space is reserved for one piece of work");
    this.isReserved = true;
    try {
      return await work();
    } finally {
      this.isReserved = false;
      this.measured.atMs = Number.NEGATIVE_INFINITY;
    }
  }

  private get isAlone(): boolean {
    return this.parts.member.replica.members().length <= 1;
  }

  private measure(): void {
    const { member, clock, storage } = this.parts;
    const { replica } = member;
    this.measured = {
      atMs: clock.now(),
      sizeBytes: member.watchable.store.sizeBytes,
      appendedBytes: replica.appendedBytes,
      appliedIndex: replica.appliedIndex,
    };
    const freeBytes = this.askFileSystem();
    if (freeBytes === undefined) return;
    const { bytesOnDisk, bytesInUse } = storage.engines.sizes();
    const unusedBytes = bytesOnDisk - bytesInUse;
    const { reserveBytes, nextSegmentBytes } = replica.logNeeds;
    const beyondLog = freeBytes - reserveBytes;
    const marginBytes = MARGIN_BYTES + DELETION_BYTES * member.watchable.store.liveKeys;
    // The log must not outrun the deletion of its old segments.
    const roomBytesMax = freeBytes < nextSegmentBytes + FREE_BYTES_MIN ? ROTATION_BYTES : Number.POSITIVE_INFINITY;
    this.roomBytes = beyondLog < FREE_BYTES_MIN ? 0 : Math.min(roomBytesMax, beyondLog + unusedBytes - marginBytes);
    this.certainBytes = Math.min(this.roomBytes, beyondLog - FREE_BYTES_MIN);
    this.freeBytes = freeBytes - (WRITE_FACTOR - 1) * replica.unstoredBytes;
    this.used = diskPressure({ bytesInUse, roomBytes: Math.max(freeBytes / 4, beyondLog) + unusedBytes });
    this.unmeasuredBytes = replica.unstoredBytes;
    const { pendingWrites, unflushedCommits, compaction } = member.watchable.store;
    this.wasSettled = pendingWrites === 0 && unflushedCommits === 0 && compaction === "done";
    this.parts.replica.setDiskSpace({
      freeBytes: this.freeBytes,
      roomBytes: this.isAlone ? this.roomBytes / WRITE_FACTOR : Number.POSITIVE_INFINITY,
    });
  }

  /** Undefined if the disk has no limit, or the directory is gone, which the member's next write reports. */
  private askFileSystem(): number | undefined {
    try {
      const bytes = this.parts.storage.engines.freeBytes?.();
      return Number.isFinite(bytes) ? bytes : undefined;
    } catch (error) {
      if (isSystemError(error)) return undefined;
      throw error;
    }
  }
}
