// The open views of all engines on one disk. A view keeps the pages of an old state, so the files grow with every write
// until it is closed. Views that are read at the pace of a client or a follower therefore move to a copy of their rows.
// If the copy does not fit, they are aborted before they fill the disk.
import { type AvailableSpace, threatensDisk, threatensDiskWhileDeleting, ViewAbortedError } from "../../mvcc/index.ts";
import type { DiskView } from "./disk-view.ts";
import type { PendingRows } from "./pending-rows.ts";
import type { StoreFile } from "./store-file.ts";
import { type CopySource, ViewCopies } from "./view-copies.ts";

const MIB = 1024 * 1024;

interface ViewState extends CopySource {
  readonly isAbortable: boolean;
  /** A view is "current" until its file is written or deleted. A current view retains no space. */
  status: "current" | "outdated" | "deleted";
}

export class OpenViews {
  /** Set by the running member. Without one, nothing is written while a slow reader has a view. */
  availableBytes: AvailableSpace = () => Number.POSITIVE_INFINITY;
  /** The views that read an engine's file, oldest first. */
  private readonly views = new Map<DiskView, ViewState>();
  private readonly copies: ViewCopies;
  private readonly onAbort: ((error: ViewAbortedError) => void) | undefined;

  constructor(onAbort?: (error: ViewAbortedError) => void) {
    this.onAbort = onAbort;
    this.copies = new ViewCopies(
      (view) => this.views.delete(view),
      (urgentBytes) => this.availableBytes(urgentBytes),
    );
  }

  /** The disk space of the views' copies. They give it up when the disk runs low. */
  get copyBytes(): number {
    return this.copies.bytes;
  }

  add(view: DiskView, { file, isAbortable }: Pick<ViewState, "file" | "isAbortable">): void {
    const dataBytes = isAbortable ? file.sizes().bytesInUse : 0;
    this.views.set(view, { file, isAbortable, dataBytes, status: "current" });
  }

  remove(view: DiskView): void {
    this.views.delete(view);
    this.copies.discardFor(view);
  }

  /** Returns the views of one file. */
  of(file: StoreFile): readonly DiskView[] {
    return [...this.views].filter(([, state]) => state.file === file).map(([view]) => view);
  }

  /** Records that a file was deleted. Its space is freed only when its views are closed. */
  markDeleted(file: StoreFile): void {
    for (const state of this.views.values()) if (state.file === file) state.status = "deleted";
    this.copies.cancelFrom(file);
  }

  /**
   * Copies or aborts the views that could fill the disk. Call it before each transaction, and wait for the result if
   * there is one. That wait never depends on the reader of a view.
   */
  beforeWrite(file: StoreFile, transaction: readonly PendingRows[]): Promise<void> | undefined {
    this.startCopy();
    if (!this.copies.isEmpty) return this.beforeWriteWithCopies(file, transaction);
    this.abortIfDiskIsLow(transaction);
    this.markOutdated(file);
    return undefined;
  }

  afterWrite(): void {
    this.copies.afterTransaction();
  }

  /** Closes all views at once, and resolves when their copies are deleted. */
  async closeAll(): Promise<void> {
    for (const view of [...this.views.keys(), ...this.copies.views]) view.close();
    await this.copies.released();
  }

  /** Each step waits until the space that the previous one has given up is really free. */
  private async beforeWriteWithCopies(file: StoreFile, transaction: readonly PendingRows[]): Promise<void> {
    await this.copies.beforeTransaction(transaction);
    await file.checkpointed?.();
    await this.copies.released();
    this.startCopy();
    // A copy is written only while there is enough space, so no view needs to be aborted then.
    if (!this.copies.isWriting) {
      this.abortIfDiskIsLow(transaction);
      await file.checkpointed?.();
      await this.abortCopiesIfDiskIsLow();
    }
    this.markOutdated(file);
  }

  /** Aborts the newest views first, and only as many as necessary. */
  private async abortCopiesIfDiskIsLow(): Promise<void> {
    for (const view of this.copies.views.toReversed()) {
      const threat = this.copies.threat();
      if (threat === undefined) return;
      this.abort([[view, threat]]);
      await this.copies.released();
    }
  }

  private startCopy(): void {
    this.copies.startNext([...this.views].filter(([, state]) => state.isAbortable && state.status === "outdated"));
  }

  private markOutdated(file: StoreFile): void {
    for (const state of this.views.values())
      if (state.file === file && state.status === "current") state.status = "outdated";
  }

  /** Aborts all views that retain space, because SQLite can empty its WAL only when the last of them is closed. */
  private abortIfDiskIsLow(transaction: readonly PendingRows[]): void {
    const retaining = [...this.views].filter(([, state]) => state.isAbortable && state.status !== "current");
    if (retaining.length === 0) return;
    const retained = { growthBytes: 0, deletedBytes: 0 };
    const files = new Map(retaining.map(([, { file, status }]) => [file, status]));
    for (const [file, status] of files) {
      if (status === "deleted") retained.deletedBytes += file.sizes().bytesOnDisk + file.viewGrowthBytes();
      else retained.growthBytes += file.viewGrowthBytes();
    }
    const freeBytes = this.availableBytes();
    // The milder rule must not keep these views at the expense of those that have copies and no longer grow.
    const endangersCopies = !this.copies.isEmpty && this.copies.threat() !== undefined;
    const isThreat = endangersCopies || transaction.some(addsRecords) ? threatensDisk : threatensDiskWhileDeleting;
    if (!isThreat(retained, freeBytes)) return;
    const retainedMib = Math.ceil((retained.growthBytes + retained.deletedBytes) / MIB);
    const reason = `slow transfers kept ${retainedMib} MiB of the member's disk space in use, and only ${Math.floor(freeBytes / MIB)} MiB were free`;
    this.abort(
      retaining.map(([view, { obstacle }]) => [view, obstacle === undefined ? reason : `${reason} (${obstacle})`]),
    );
  }

  /** Reports only the reason of the first view, because there may be many views. */
  private abort(reasons: readonly (readonly [DiskView, string])[]): void {
    for (const [index, [view, reason]] of reasons.entries()) {
      const error = new ViewAbortedError(reason);
      view.abort(error);
      if (index === 0) this.onAbort?.(error);
    }
  }
}

function addsRecords({ writes }: PendingRows): boolean {
  return writes.some(({ table, value }) => table === "key" && value !== undefined);
}
