// The interface between the storage engine and the database file that holds its rows. ../sqlite implements it.
// The stores of earlier releases (../lmdb) can only be read.
import type { EngineReader, EngineView, Write } from "../../mvcc/index.ts";
import { StorageError } from "../../wal/index.ts";

export interface EngineSizes {
  /** The size of the database, including its unused pages. */
  readonly bytesOnDisk: number;
  readonly bytesInUse: number;
  /** The part of `bytesOnDisk` that exists only in SQLite's WAL. The next checkpoint needs this much free space. */
  readonly checkpointBytes: number;
}

/** The progress of a transaction. Neither promise rejects: failures go to `onFailure`. */
export interface WriteProgress {
  /** Resolves when readers see the rows. */
  readonly visible: Promise<unknown>;
  /** Resolves when the rows are durable. */
  readonly flushed: Promise<unknown>;
}

/** An open database file. Reads throw CorruptionError for a corrupt page, and StorageError for other failures. */
export interface StoreFile extends EngineReader {
  readonly path: string;
  /** Writes the commits as one transaction, on another thread. Wait for `flushed` before the next call. */
  write(commits: readonly (readonly Write[])[]): WriteProgress;
  /** Opens a view that later calls of `write` do not affect. A write in progress may appear in it at any time. */
  view(): EngineView;
  /** The disk space that writes have used, and that cannot be reused until the open views are closed. */
  viewGrowthBytes(): number;
  /** Resolves when the checkpoint that follows the closing of a view has run. A read-only file has none. */
  checkpointed?(): Promise<void>;
  sizes(): EngineSizes;
  /** Reports that the file has been deleted, so writes need not reach it any more. Open views remain readable. */
  markDeleted?(): void;
  /** Closes the file. Close its views first. After a failed write, the promise may never settle. */
  close(): Promise<void>;
}

/** A new database file that is filled in key order. Its content is valid only after `finish`. */
export interface FileBuilder {
  /** Adds rows on another thread. Wait for the result before the next call. Rejects with StorageError. */
  append(writes: readonly Write[]): Promise<void>;
  /** Closes the file, and makes its content durable. Rejects with StorageError. */
  finish(): Promise<void>;
  /** Releases the file after a failure, so that deleting it frees its space. */
  abort(): Promise<void>;
}

export interface FileFormat {
  readonly extension: string;
  /** Appending this suffix to the name of a database file gives the name of the second file that belongs to it. */
  readonly companionSuffix: string;
  /** Opens an existing file without changing it. Throws CorruptionError or StorageError. */
  openReadOnly(path: string): StoreFile;
}

export interface WritableFormat extends FileFormat {
  /**
   * Opens a file, or creates it. Throws CorruptionError or StorageError. `onFailure` is called if a transaction cannot
   * be written or synced. The state on disk is then unknown, so the process must stop.
   */
  open(path: string, onFailure: (error: StorageError) => void): StoreFile;
  /** Creates a file for a copy of a store. Throws StorageError or a system error. */
  build(path: string): FileBuilder;
  /**
   * Recovers a closed file on a disk that may be full. Afterwards, everything that `openReadOnly` finds is durable, and
   * the space of a failed transaction is free if possible. Throws like `open`, or a system error.
   */
  recover(path: string): void;
}

/** Wraps the reader of a file that never changes, so that all views can share it. */
export function readOnlyFile(
  path: string,
  reader: EngineReader & { close(): void },
  sizes: () => EngineSizes,
): StoreFile {
  const reads = { get: reader.get.bind(reader), range: reader.range.bind(reader) };
  return {
    path,
    ...reads,
    view: () => ({ ...reads, close: () => undefined }),
    viewGrowthBytes: () => 0,
    sizes,
    write() {
      throw new StorageError(`cannot write ${path}: the file was opened read-only`);
    },
    close: async () => reader.close(),
  };
}
