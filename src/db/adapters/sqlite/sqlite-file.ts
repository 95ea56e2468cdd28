// A store's SQLite file, opened for writing. A worker thread writes, and the event loop reads: through the main reader
// for the newest state, and through one more connection for each view.
//
// SQLite appends a transaction to its write-ahead log (WAL), and a checkpoint later copies the pages into the database.
// Here, a checkpoint follows every transaction, and empties the WAL. A member commits in large batches, so this costs
// little, and the WAL is normally empty. Its file keeps a small allocation (wal-file.ts).
//
// The exception is a view of an older state, which needs the old pages of the database. SQLite could then copy only a
// part of the WAL, and would not sync that part. So transactions accumulate in the WAL until such views are closed,
// or have moved to a copy (view-copies.ts).
//
// A view is therefore pinned to its state as late as possible: just before the next transaction. If one snapshot
// transfer ends and another starts immediately, the checkpoint still runs between them.
//
// Transactions also accumulate while the disk has no space for the database to grow. They are durable in the WAL, so
// only a transaction that does not fit into the WAL's own allocation is a failure.
import type { DatabaseSync } from "node:sqlite";
import { freeSpace } from "../../../platform/files/index.ts";
import type { Bounds, EngineView, Row, Table, Write } from "../../mvcc/index.ts";
import type { StorageError } from "../../wal/index.ts";
import { mapBytes } from "../store/address-space.ts";
import type { EngineSizes, StoreFile, WriteProgress } from "../store/store-file.ts";
import { connectReader, connectWritable, VIEW_CACHE_KIB } from "./connections.ts";
import { openError, readError, writeError } from "./sqlite-errors.ts";
import { SqliteReader } from "./sqlite-reader.ts";
import { SqliteWriter } from "./sqlite-writer.ts";
import { KEPT_WAL_BYTES, preallocateWal, walFileBytes } from "./wal-file.ts";

/** Once the writer has connected, only a checkpoint can find a lock taken, and it must not wait for the main reader. */
const CONNECT_WRITER = "SELECT 1 FROM sqlite_schema; PRAGMA busy_timeout = 0;";
/** How often to look for free space after a checkpoint has found the disk full. */
const SPACE_POLL_MS = 1000;

interface OpenView {
  readonly reader: SqliteReader;
  /** Until the view is pinned, it shows the newest state, like the main reader. */
  isPinned: boolean;
}

export class SqliteFile implements StoreFile {
  readonly path: string;
  private readonly onFailure: (error: StorageError) => void;
  /** It is always in a read transaction, because starting one for every read is slow. See `renewReaders`. */
  private readonly reader: SqliteReader;
  private readonly writer: SqliteWriter;
  /** A connection error is reported by the first write. This lets the startup code close a corrupt file. */
  private readonly connected: Promise<void>;
  /** The last task of the writer. After a failure, it never settles, so a failed sync is never retried. */
  private lastTask: Promise<void>;
  private readonly views = new Set<OpenView>();
  /** The connection of a closed view. The next view reuses it, and so needs no new file descriptors. */
  private idleReader: SqliteReader | undefined;
  private isWalEmpty = true;
  /** The growth of the WAL file up to the last transaction, if views have prevented its checkpoint. */
  private retainedWalBytes = 0;
  /** The size of the database file after the last complete checkpoint. */
  private fileBytes: number;
  private spacePoll: NodeJS.Timeout | undefined;
  private isDeleted = false;

  /** Opens the file, or creates it. Throws CorruptionError or StorageError. */
  constructor(path: string, onFailure: (error: StorageError) => void) {
    this.path = path;
    this.onFailure = onFailure;
    let database: DatabaseSync | undefined;
    try {
      database = connectWritable(path);
      // Without a memory map, ranges take 1.5 times as long. SQLite maps at most 2 GiB, and reads the rest as usual.
      database.exec(`PRAGMA query_only = ON; PRAGMA mmap_size = ${mapBytes()}`);
      this.reader = new SqliteReader(database, path);
      this.reader.begin();
      this.reader.verifyFreeList();
      this.fileBytes = this.reader.totalBytes();
      preallocateWal(path);
      this.writer = new SqliteWriter(path);
    } catch (error) {
      database?.close();
      throw openError(path, error);
    }
    this.connected = this.writer.open(CONNECT_WRITER, { hasWal: true });
    this.lastTask = this.connected.catch(() => undefined);
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.reader.get(table, key);
  }

  getBatch(table: Table, keys: readonly Uint8Array[]): readonly (Uint8Array | undefined)[] {
    return this.reader.getBatch(table, keys);
  }

  /** Each chunk of rows is read from the newest visible state. */
  range(table: Table, bounds: Bounds): Iterable<Row> {
    return this.reader.range(table, bounds);
  }

  write(commits: readonly (readonly Write[])[]): WriteProgress {
    const earlierViews = [...this.views];
    const visible = this.enqueue(async () => {
      await this.connected;
      for (const view of earlierViews) this.pin(view);
      await this.writer.commit(commits);
      this.isWalEmpty = false;
      this.renewReaders();
    });
    return { visible, flushed: this.enqueue(() => this.checkpoint()) };
  }

  view(): EngineView {
    const reader = this.idleReader ?? this.connectView();
    this.idleReader = undefined;
    reader.begin();
    const view = { reader, isPinned: false };
    this.views.add(view);
    return {
      get: (table, key) => reader.get(table, key),
      range: (table, bounds) => reader.range(table, bounds),
      close: () => this.closeView(view),
    };
  }

  viewGrowthBytes(): number {
    return this.retainedWalBytes;
  }

  checkpointed(): Promise<void> {
    return this.lastTask;
  }

  sizes(): EngineSizes {
    return this.reader.sizes(this.fileBytes);
  }

  markDeleted(): void {
    this.isDeleted = true;
  }

  async close(): Promise<void> {
    await this.enqueue(() => this.checkpoint()); // closing would also checkpoint, but would ignore errors
    this.stopSpacePoll();
    this.idleReader?.close();
    this.reader.close();
    await this.writer.close(); // the last connection deletes the WAL, which can block
  }

  private connectView(): SqliteReader {
    try {
      const database = connectReader(this.path);
      database.exec(`PRAGMA cache_size = -${VIEW_CACHE_KIB}`);
      return new SqliteReader(database, this.path);
    } catch (error) {
      throw readError(this.path, error);
    }
  }

  private pin(view: OpenView): void {
    if (view.isPinned || !this.views.has(view)) return;
    view.reader.totalBytes(); // any read takes the snapshot
    view.isPinned = true;
  }

  private closeView(view: OpenView): void {
    this.views.delete(view);
    view.reader.end();
    this.idleReader?.close();
    this.idleReader = view.reader;
    if (view.isPinned) void this.enqueue(() => this.checkpoint());
  }

  /**
   * Empties the WAL, unless a view is pinned or the disk is full. A reader that is active during the first pass uses the
   * WAL, so SQLite copies the pages, but cannot empty the WAL. In the second pass, the renewed readers use only the
   * database.
   */
  private async checkpoint(): Promise<void> {
    this.stopSpacePoll();
    for (let pass = 0; pass < 2; pass++) {
      const hasPinnedView = [...this.views].some(({ isPinned }) => isPinned);
      this.retainedWalBytes = hasPinnedView ? Math.max(0, walFileBytes(this.path) - KEPT_WAL_BYTES) : 0;
      if (this.isWalEmpty || hasPinnedView) return;
      this.renewReaders();
      const outcome = await this.writer.checkpoint();
      if (outcome === "blocked") continue;
      if (outcome === "full") return this.checkpointWhenSpaceIsFree();
      this.isWalEmpty = true;
      // No reader may still hold a lock on the WAL. SQLite would then append the next transaction to the old frames,
      // instead of writing a new header, and a crash would lose that transaction.
      this.renewReaders();
      this.fileBytes = this.reader.totalBytes();
    }
  }

  /** Without this, the WAL of an idle member would still be partly used when the disk fills up the next time. */
  private checkpointWhenSpaceIsFree(): void {
    const { checkpointBytes } = this.sizes();
    const poll = setTimeout(async () => {
      const space = await freeSpace(this.path).catch(() => undefined);
      if (this.spacePoll !== poll) return;
      if (space !== undefined && space.writableBytes > checkpointBytes) void this.enqueue(() => this.checkpoint());
      else poll.refresh();
    }, SPACE_POLL_MS).unref();
    this.spacePoll = poll;
  }

  private stopSpacePoll(): void {
    clearTimeout(this.spacePoll);
    this.spacePoll = undefined;
  }

  /** Moves the main reader, and the views that are not pinned, to the newest state. */
  private renewReaders(): void {
    this.reader.renew();
    for (const { reader, isPinned } of this.views) if (!isPinned) reader.renew();
  }

  /**
   * Runs a task of the writer after all earlier tasks. A deleted file skips its tasks, because the writer thread may
   * have started after the deletion, and may have opened a new file with the same path.
   */
  private enqueue(task: () => Promise<void>): Promise<void> {
    this.lastTask = this.lastTask.then(async () => {
      try {
        if (!this.isDeleted) await task();
      } catch (error) {
        if (this.isDeleted) return;
        this.onFailure(writeError(this.path, error));
        await new Promise<never>(() => undefined);
      }
    });
    return this.lastTask;
  }
}
