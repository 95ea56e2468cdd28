// Moves a view to a private copy of its rows, so that the store's file no longer has to keep the view's old state.
//
// The rows are copied in batches, as in a defragmentation. The `backup` function of node:sqlite would block the event
// loop: Bun and Deno run it there, and on Node a read of the view would wait for it, including its final sync.
import { open, rm } from "node:fs/promises";
import { messageOf } from "../../../base/index.ts";
import { sizeOf } from "../directories.ts";
import { connectImmutable } from "../sqlite/connections.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { SqliteReader } from "../sqlite/sqlite-reader.ts";
import { copyRows } from "./copy-rows.ts";
import type { DiskView } from "./disk-view.ts";

export interface ViewCopyOptions {
  /** The name of the copy while it is being written. A complete copy has no name, so a crash cannot leave it behind. */
  readonly path: string;
  /** Called between two batches of rows. It may call `cancel`. */
  readonly beforeBatch: () => void;
  /** Called when the view has stopped reading the store's file. */
  readonly onMoved: () => void;
  /** Called if the copy is cancelled or cannot be written. The view is then unchanged. */
  readonly onGivenUp: (reason: string) => void;
}

export class ViewCopy {
  readonly view: DiskView;
  /** The size of the file so far. */
  bytes = 0;
  /** A "discarded" copy is no longer used, but may still occupy disk space. */
  status: "writing" | "in use" | "discarded" = "writing";
  /** Resolves when `status` is no longer "writing". */
  readonly written: Promise<void>;
  /** Resolves when the file's space is free again. It never rejects. */
  readonly deleted: Promise<void>;
  private readonly options: ViewCopyOptions;
  private readonly writing = Promise.withResolvers<void>();
  private hasMoved = false;

  /** Starts to write the copy. The view can be read meanwhile. */
  constructor(view: DiskView, options: ViewCopyOptions) {
    this.view = view;
    this.options = options;
    this.written = this.writing.promise;
    this.deleted = Promise.resolve().then(() => this.run());
  }

  /** Gives up a copy that is still being written. */
  cancel(reason: string): void {
    if (this.status !== "writing") return;
    this.discard();
    this.options.onGivenUp(reason);
  }

  /** Reports that the view has been closed. */
  discard(): void {
    this.status = "discarded";
    this.writing.resolve();
  }

  private async run(): Promise<void> {
    const { path, beforeBatch } = this.options;
    try {
      await copyRows(this.view, SQLITE.build(path), () => {
        this.bytes = sizeOf(path);
        if (this.status === "writing") beforeBatch();
        if (this.status !== "writing") throw new Error("the copy was cancelled");
      });
      this.bytes = sizeOf(path);
      await this.serveView();
    } catch (error) {
      this.cancel(`a copy of the store failed: ${messageOf(error)}`);
      // Once the view has moved, the name may belong to the next copy. If this fails, the next startup deletes the file.
      if (!this.hasMoved) await rm(path, { force: true }).catch(() => undefined);
    }
  }

  /** Lets the view read the complete copy until the view is closed. */
  private async serveView(): Promise<void> {
    const { path, onMoved } = this.options;
    // Closing the last descriptor of a large deleted file is slow. This one is closed last, and on the thread pool.
    await using _lastDescriptor = await open(path, "r");
    const reader = new SqliteReader(connectImmutable(path), path);
    try {
      await rm(path);
      if (this.status !== "writing") return;
      reader.begin();
      this.view.moveTo(reader);
      this.hasMoved = true;
      this.status = "in use";
      onMoved();
      this.writing.resolve();
      await this.view.closed;
    } finally {
      reader.close();
    }
  }
}
