// Keeps a snapshot from filling the follower's disk, which would stop the member.
//
// The leader does not announce the size of its store, so the free space is checked before each chunk. If it runs low,
// the follower deletes the partial store. It accepts the next transfer when more space is free, or after a long pause,
// because the leader's store may have shrunk.
import { COMMIT_BYTES, TRANSFER_RESERVE_BYTES } from "../../mvcc/index.ts";
import type { Engines } from "../engines.ts";
import type { ReplicaObserver } from "../observer.ts";

/** In the worst case, a row takes this multiple of its size on disk. */
const STORED_FACTOR = 3;
/** How long to wait after a transfer did not fit, unless enough space becomes free earlier. */
const RETRY_TICKS = 600;
/** The leader starts a new transfer after each rejection, so rejections are at least this far apart. */
const REJECTION_TICKS = 50;

export class ReceiverSpace {
  private readonly engines: Pick<Engines, "freeBytes" | "preallocatedBytes">;
  private readonly observer: ReplicaObserver;
  private transfer = { freeBytesAtStart: 0, receivedBytes: 0 };
  /** Set if the last transfer did not fit. `neededBytes` is the least free space that it would have needed. */
  private shortage: { readonly neededBytes: number; readonly retryAtTick: number } | undefined;
  private ticks = 0;
  private nextRejectionTick = 0;

  constructor(engines: Pick<Engines, "freeBytes" | "preallocatedBytes">, observer: ReplicaObserver) {
    this.engines = engines;
    this.observer = observer;
  }

  /** Whether the last transfer did not fit, and it is too early for another attempt with the same free space. */
  get isShort(): boolean {
    return this.shortage !== undefined && this.ticks < this.shortage.retryAtTick;
  }

  tick(): void {
    this.ticks++;
  }

  /** Starts accounting for a new transfer. Returns false if the transfer would not fit. */
  beginTransfer(): boolean {
    const freeBytes = this.freeBytes();
    const stillLacksSpace = this.shortage !== undefined && freeBytes < this.shortage.neededBytes;
    if (this.isShort && stillLacksSpace) return false;
    this.shortage = undefined;
    this.transfer = { freeBytesAtStart: freeBytes, receivedBytes: 0 };
    // An empty chunk fits exactly if TRANSFER_RESERVE_BYTES are free. Otherwise `admitChunk` records the shortage.
    return this.admitChunk({ bytes: 0, unflushedCommits: 0 }) === "fits";
  }

  /**
   * Checks whether a chunk fits on the disk, and counts it as received if so. Returns "unknown" if that cannot be
   * decided until the earlier commits have been flushed.
   */
  admitChunk(chunk: { readonly bytes: number; readonly unflushedCommits: number }): "fits" | "unknown" | "full" {
    const { freeBytesAtStart, receivedBytes } = this.transfer;
    // The unflushed commits, the commit that is being filled and this chunk have yet to reach the disk.
    const unwrittenBytes = Math.min(receivedBytes, (chunk.unflushedCommits + 1) * COMMIT_BYTES) + chunk.bytes;
    // They first use the space that the new store has preallocated, which is no longer reported as free.
    const { preallocatedBytes = 0 } = this.engines;
    const growthBytes = Math.max(0, STORED_FACTOR * unwrittenBytes - preallocatedBytes);
    const requiredBytes = growthBytes + TRANSFER_RESERVE_BYTES;
    const freeBytes = this.freeBytes();
    if (freeBytes >= requiredBytes) {
      this.transfer.receivedBytes += chunk.bytes;
      return "fits";
    }
    if (chunk.unflushedCommits > 0) return "unknown";
    // Estimate the size of the partial store from the drop in free space. Other files may have grown too, so cap it.
    const writtenBytesMax = STORED_FACTOR * receivedBytes + preallocatedBytes;
    const writtenBytes = Math.min(Math.max(0, freeBytesAtStart - freeBytes), writtenBytesMax);
    const neededBytes = writtenBytes + requiredBytes;
    this.shortage = { neededBytes, retryAtTick: this.ticks + RETRY_TICKS };
    this.observer.snapshotDoesNotFit?.({ neededBytesMin: neededBytes, freeBytes: freeBytes + writtenBytes });
    return "full";
  }

  /** Whether the leader may be told now that its transfer has failed. Limits the rate while space is short. */
  admitRejection(): boolean {
    if (!this.isShort) return true;
    if (this.ticks < this.nextRejectionTick) return false;
    this.nextRejectionTick = this.ticks + REJECTION_TICKS;
    return true;
  }

  private freeBytes(): number {
    return this.engines.freeBytes?.() ?? Number.POSITIVE_INFINITY;
  }
}
