// A store's SQLite file, opened for writing. A worker thread writes, and the event loop reads: through the main reader
// for the newest state, and through one more connection for each view.
//
// SQLite appends a transaction to its write-ahead log (WAL), and a checkpoint later copies the pages into the database.
// Here, a checkpoint follows every transaction, and empties the WAL. A member commits in large batches, so this costs
// little, and the WAL normally holds neither disk space nor flushed data.
//
// The exception is an open view, which needs the old pages of the database. SQLite could then copy only a part of the
// WAL, and would not sync that part. So transactions accumulate in the WAL until the last view is closed.
import type { DatabaseSync } from "node:sqlite";
import type { Bounds, EngineView, Row, Table, Write } from "../../mvcc/index.ts";
import { mapBytes } from "../store/address-space.ts";
import type { EngineSizes, FileOptions, StoreFile, Written } from "../store/store-file.ts";
import { connectReader, connectWritable } from "./connections.ts";
import { openError, readError, writeError } from "./sqlite-errors.ts";
import { SqliteReader } from "./sqlite-reader.ts";
import { SqliteWriter } from "./sqlite-writer.ts";

/** Once the writer has connected, only a checkpoint can find a lock taken, and it must not wait for the main reader. */
const CONNECT_WRITER = "SELECT 1 FROM sqlite_schema; PRAGMA busy_timeout = 0;";
/** A view mostly reads each page once. */
const VIEW_CACHE_KIB = 256;

export class SqliteFile implements StoreFile {
  readonly path: string;
  private readonly onFailure: FileOptions["onFailure"];
  /** It is always in a read transaction, because starting one for every read is slow. See `renewReader`. */
  private readonly reader: SqliteReader;
  private readonly writer: SqliteWriter;
  /** Only a write reports a failure to connect, so that a startup that finds the file damaged can still close it. */
  private readonly connected: Promise<void>;
  /** The last task of the writer. After a failure, it never settles, so a failed sync is never retried. */
  private lastTask: Promise<void>;
  private openViews = 0;
  /** The connection of a closed view. The next view reuses it, and so needs no new file descriptors. */
  private idleReader: SqliteReader | undefined;
  private isWalEmpty = true;
  /** The size of the database file, which grows only during a checkpoint. */
  private fileBytes: number;
  private isDeleted = false;

  /** Opens the file, or creates it. Throws CorruptionError or StorageError. */
  constructor(path: string, onFailure: FileOptions["onFailure"]) {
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
      this.writer = new SqliteWriter(path);
    } catch (error) {
      database?.close();
      throw openError(path, error);
    }
    this.connected = this.writer.open(CONNECT_WRITER);
    this.lastTask = this.connected.catch(() => undefined);
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.reader.get(table, key);
  }

  /** Each chunk of rows is read from the newest visible state. */
  range(table: Table, bounds: Bounds): Iterable<Row> {
    return this.reader.range(table, bounds);
  }

  write(commits: readonly (readonly Write[])[]): Written {
    const visible = this.enqueue(async () => {
      await this.connected;
      await this.writer.commit(commits);
      this.isWalEmpty = false;
      this.renewReader();
    });
    return { visible, flushed: this.enqueue(() => this.checkpoint()) };
  }

  view(): EngineView {
    const reader = this.idleReader ?? this.connectView();
    this.idleReader = undefined;
    reader.begin();
    reader.totalBytes(); // any read takes the snapshot
    this.openViews++;
    return {
      get: (table, key) => reader.get(table, key),
      range: (table, bounds) => reader.range(table, bounds),
      close: () => this.closeView(reader),
    };
  }

  sizes(): EngineSizes {
    return this.reader.sizes(this.fileBytes);
  }

  markDeleted(): void {
    this.isDeleted = true;
  }

  async close(): Promise<void> {
    await this.enqueue(() => this.checkpoint()); // closing would also checkpoint, but would ignore errors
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

  private closeView(reader: SqliteReader): void {
    this.openViews--;
    reader.end();
    this.idleReader?.close();
    this.idleReader = reader;
    if (this.openViews === 0 && !this.isWalEmpty) void this.enqueue(() => this.checkpoint());
  }

  /**
   * Empties the WAL, unless a view is open. This takes two passes if the main reader reads during the first one: it then
   * uses the WAL, so SQLite copies the pages, but cannot truncate the file. Once renewed, it uses only the database.
   */
  private async checkpoint(): Promise<void> {
    for (let pass = 0; pass < 2; pass++) {
      if (this.isWalEmpty || this.openViews > 0) return;
      this.renewReader();
      if ((await this.writer.checkpoint()) === "blocked") continue;
      this.isWalEmpty = true;
      this.renewReader();
      this.fileBytes = this.reader.totalBytes();
    }
  }

  /** Moves the main reader to the newest state. */
  private renewReader(): void {
    this.reader.end();
    this.reader.begin();
  }

  /**
   * Runs a task of the writer after all earlier tasks. A deleted file skips its tasks: if the thread was still starting,
   * it has found no file under this path, or a different one.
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
