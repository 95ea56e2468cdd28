// Decides which views move to a copy (view-copy.ts), and keeps the copies from taking the disk space that writes need.
//
// One copy is written at a time. It starts only if it would leave RESERVE_BYTES free, and is given up as soon as that is
// no longer true. The view then keeps reading the store's file, as if no copy had been tried.
import {
  type AvailableSpace,
  DELETION_DISK_BYTES,
  RESERVE_BYTES,
  TRANSFER_RESERVE_BYTES,
  threatensDisk,
} from "../../mvcc/index.ts";
import type { DiskView } from "./disk-view.ts";
import type { PendingRows } from "./pending-rows.ts";
import type { StoreFile } from "./store-file.ts";
import { ViewCopy } from "./view-copy.ts";

const MIB = 1024 * 1024;
/** A copy is worth writing once the views retain this share of the store's size, and at least `bytesMin`. */
const DUE_GROWTH = { share: 1 / 8, bytesMin: 8 * MIB };
const COPIES_MAX = 8;
/**
 * Until a copy is complete, each transaction enlarges SQLite's WAL. If the copy barely fits, a transaction waits this
 * long for it. Otherwise a compaction, which can rewrite the whole store within a second, would take the copy's space.
 */
const TRANSACTION_WAIT_MS_MAX = 1000;

/** A view that still reads the store's file. */
export interface CopySource {
  readonly file: StoreFile;
  /** The estimated size of the view's copy. */
  readonly dataBytes: number;
  /** Why the view has no copy, although one is due. */
  obstacle?: string;
  /** A view gets one attempt, so that a disk at its limit is not filled again and again. */
  wasTried?: boolean;
}

export class ViewCopies {
  /** The copies that occupy disk space. */
  private readonly copies = new Map<ViewCopy, CopySource>();
  private readonly onMoved: (view: DiskView) => void;
  private readonly space: AvailableSpace;
  /** The most disk space that the current transaction can need. */
  private transactionBytes = 0;

  constructor(onMoved: (view: DiskView) => void, space: AvailableSpace) {
    this.onMoved = onMoved;
    this.space = space;
  }

  get isEmpty(): boolean {
    return this.copies.size === 0;
  }

  get isWriting(): boolean {
    return this.withStatus("writing").length > 0;
  }

  /** The disk space of all copies. */
  get bytes(): number {
    return [...this.copies.keys()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The views that have moved to their copies. */
  get views(): readonly DiskView[] {
    return this.withStatus("in use").map(({ view }) => view);
  }

  /** Starts a copy for the first of these views that needs one and has the space, unless another one is under way. */
  startNext(candidates: readonly (readonly [DiskView, CopySource])[]): void {
    // A discarded copy may still have the file name that the next one needs.
    if (this.views.length < this.copies.size) return;
    for (const [view, source] of candidates) {
      if (source.wasTried || !isCopyDue(source)) continue;
      if (canCopyWait(source.dataBytes, source.file.viewGrowthBytes(), this.availableBytes())) continue;
      const isAtLimit = this.copies.size >= COPIES_MAX;
      const obstacle = isAtLimit ? `${COPIES_MAX} other transfers had copies of the store` : this.shortageOf(source);
      if (obstacle === undefined) return this.start(view, source);
      source.obstacle ??= obstacle;
    }
  }

  /** Gives a copy that barely fits some time to finish, and cancels it if the transaction needs its space. */
  async beforeTransaction(transaction: readonly PendingRows[]): Promise<void> {
    for (const [copy, source] of this.copies) {
      if (copy.status !== "writing") continue;
      const spareBytes = this.availableBytes() + copy.bytes - source.dataBytes - RESERVE_BYTES;
      if (spareBytes < RESERVE_BYTES) await waitAtMost(copy.written, TRANSACTION_WAIT_MS_MAX);
    }
    this.transactionBytes = diskBytesMax(transaction);
    for (const [copy, source] of this.copies) this.cancelUnlessItFits(copy, source);
  }

  afterTransaction(): void {
    this.transactionBytes = 0;
  }

  /** If the complete copies must make way for the current transaction, returns the reason. */
  threat(): string | undefined {
    const { bytes } = this;
    const availableBytes = this.availableBytes();
    const isThreat =
      availableBytes < this.transactionBytes || threatensDisk({ growthBytes: 0, deletedBytes: bytes }, availableBytes);
    return isThreat ? shortageText(bytes + this.reserveBytes, bytes + availableBytes) : undefined;
  }

  /** Cancels the copy from a file that was deleted. Such a file no longer grows. */
  cancelFrom(file: StoreFile): void {
    for (const [copy, source] of this.copies) if (source.file === file && copy.status === "writing") copy.discard();
  }

  /** Discards the copy of a view that was closed. */
  discardFor(view: DiskView): void {
    for (const copy of this.copies.keys()) if (copy.view === view) copy.discard();
  }

  /** Resolves when the space of all discarded copies is free. */
  async released(): Promise<void> {
    await Promise.all(this.withStatus("discarded").map(({ deleted }) => deleted));
  }

  private start(view: DiskView, source: CopySource): void {
    source.wasTried = true;
    const copy: ViewCopy = new ViewCopy(view, {
      // The file was created under this name, so the name is unused, and every release deletes it at startup.
      path: `${source.file.path}.new`,
      beforeBatch: () => this.cancelUnlessItFits(copy, source),
      onMoved: () => this.onMoved(view),
      onGivenUp(reason) {
        source.obstacle = reason;
      },
    });
    this.copies.set(copy, source);
    void copy.deleted.then(() => this.copies.delete(copy));
  }

  private cancelUnlessItFits(copy: ViewCopy, source: CopySource): void {
    const shortage = copy.status === "writing" ? this.shortageOf(source, copy.bytes) : undefined;
    if (shortage !== undefined) copy.cancel(shortage);
  }

  /** Returns undefined if the rest of a copy fits. The current transaction needs its space now, and not at the end. */
  private shortageOf({ dataBytes }: CopySource, writtenBytes = 0): string | undefined {
    const neededBytes = Math.max(dataBytes + RESERVE_BYTES, writtenBytes + this.reserveBytes);
    const availableBytes = this.availableBytes() + writtenBytes;
    return availableBytes < neededBytes ? shortageText(neededBytes, availableBytes) : undefined;
  }

  /** A compaction may have sized its transaction before the copies took their space. */
  private get reserveBytes(): number {
    return Math.max(RESERVE_BYTES, this.transactionBytes);
  }

  private availableBytes(): number {
    return this.space(Math.max(TRANSFER_RESERVE_BYTES, this.transactionBytes));
  }

  private withStatus(status: ViewCopy["status"]): readonly ViewCopy[] {
    return [...this.copies.keys()].filter((copy) => copy.status === status);
  }
}

/** A read-only file has no checkpoints to hold back. */
function isCopyDue({ file, dataBytes }: CopySource): boolean {
  const dueBytes = Math.max(DUE_GROWTH.bytesMin, DUE_GROWTH.share * dataBytes);
  return file.checkpointed !== undefined && file.viewGrowthBytes() > dueBytes;
}

/**
 * Whether a copy that is due should start later. If the disk holds only one copy of the store, a backup file or a
 * defragmentation may need that space. The copy then waits for as long as it would still fit easily, and the view is
 * far from being aborted.
 */
export function canCopyWait(dataBytes: number, growthBytes: number, availableBytes: number): boolean {
  const spareBytes = availableBytes - dataBytes - RESERVE_BYTES;
  const marginBytes = Math.max(RESERVE_BYTES, dataBytes / 4);
  return spareBytes < dataBytes && spareBytes > marginBytes && growthBytes + 2 * marginBytes < availableBytes;
}

/** A value can occupy twice its size in SQLite's WAL. */
function diskBytesMax(transaction: readonly PendingRows[]): number {
  let bytes = 0;
  for (const { writes } of transaction)
    for (const { value } of writes) bytes += value === undefined ? DELETION_DISK_BYTES : 2 * value.length;
  return bytes;
}

function shortageText(neededBytes: number, availableBytes: number): string {
  const [needed, available] = [Math.ceil(neededBytes / MIB), Math.floor(availableBytes / MIB)];
  return `a copy of the store did not fit: it needed ${needed} MiB, but only ${available} MiB were available`;
}

async function waitAtMost(event: Promise<void>, ms: number): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = setTimeout(timeout.resolve, ms);
  await Promise.race([event, timeout.promise]);
  clearTimeout(timer);
}
