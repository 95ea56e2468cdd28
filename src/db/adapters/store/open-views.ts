// The open views of all engines on one disk. A view keeps the pages of an old state, so the files grow with every write
// until it is closed. Views that are read at the pace of a client or a follower are aborted before they fill the disk.
import { dirname } from "node:path";
import { usableBytes } from "../../../platform/files/index.ts";
import { threatensDisk, threatensDiskWhileDeleting, ViewAbortedError } from "../../mvcc/index.ts";
import { knownFreeBytes } from "../../replica/index.ts";
import type { DiskView } from "./disk-view.ts";
import type { PendingRows } from "./pending-rows.ts";
import type { StoreFile } from "./store-file.ts";

const MIB = 1024 * 1024;

interface ViewState {
  readonly file: StoreFile;
  readonly isAbortable: boolean;
  /** A view is "current" until its file is written or deleted. A current view retains no space. */
  status: "current" | "outdated" | "deleted";
}

export class OpenViews {
  private readonly views = new Map<DiskView, ViewState>();
  private readonly onAbort: ((error: ViewAbortedError) => void) | undefined;
  private readonly reclaimableBytes: () => number;

  /** `reclaimableBytes` is the space that the log gives up when the disk runs low. It counts as free. */
  constructor(onAbort?: (error: ViewAbortedError) => void, reclaimableBytes = (): number => 0) {
    this.onAbort = onAbort;
    this.reclaimableBytes = reclaimableBytes;
  }

  add(view: DiskView, source: Omit<ViewState, "status">): void {
    this.views.set(view, { ...source, status: "current" });
  }

  remove(view: DiskView): void {
    this.views.delete(view);
  }

  /** Returns the views of one file. */
  of(file: StoreFile): readonly DiskView[] {
    return [...this.views].filter(([, state]) => state.file === file).map(([view]) => view);
  }

  /** Records that a file was deleted. Its space is freed only when its views are closed. */
  markDeleted(file: StoreFile): void {
    for (const state of this.views.values()) if (state.file === file) state.status = "deleted";
  }

  /** Aborts the views that could fill the disk. Call it before each transaction. */
  beforeWrite(file: StoreFile, transaction: readonly PendingRows[]): void {
    this.abortIfDiskIsLow(file, transaction);
    for (const state of this.views.values()) if (state.file === file) state.status = "outdated";
  }

  closeAll(): void {
    for (const view of this.views.keys()) view.close();
  }

  /** Aborts all views that retain space, because SQLite can empty its WAL only when the last of them is closed. */
  private abortIfDiskIsLow(writtenFile: StoreFile, transaction: readonly PendingRows[]): void {
    const retaining = [...this.views].filter(([, state]) => state.isAbortable && state.status !== "current");
    if (retaining.length === 0) return;
    const retained = { growthBytes: 0, deletedBytes: 0 };
    const files = new Map(retaining.map(([, { file, status }]) => [file, status]));
    for (const [file, status] of files) {
      if (status === "deleted") retained.deletedBytes += file.sizes().bytesOnDisk + file.viewGrowthBytes();
      else retained.growthBytes += file.viewGrowthBytes();
    }
    const freeBytes = freeBytesAfterCheckpoint(writtenFile) + this.reclaimableBytes();
    const isThreat = transaction.some(addsRecords) ? threatensDisk : threatensDiskWhileDeleting;
    if (!isThreat(retained, freeBytes)) return;
    const retainedMib = Math.ceil((retained.growthBytes + retained.deletedBytes) / MIB);
    const error = new ViewAbortedError(
      `slow transfers kept ${retainedMib} MiB of the member's disk space in use, and only ${Math.floor(freeBytes / MIB)} MiB were free`,
    );
    for (const [view] of retaining) view.abort(error);
    this.onAbort?.(error);
  }
}

function addsRecords({ writes }: PendingRows): boolean {
  return writes.some(({ table, value }) => table === "key" && value !== undefined);
}

function freeBytesAfterCheckpoint(file: StoreFile): number {
  const freeBytes = knownFreeBytes({ freeBytes: () => usableBytes(dirname(file.path)) });
  return Math.max(0, freeBytes - file.sizes().checkpointBytes);
}
