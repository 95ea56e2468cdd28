// Performs the write-ahead log's disk operations on Node's file system, in one directory, and keeps the files open.
// Only `list`, `read` and `writeNow` block the event loop. A member uses `writeNow` while the disk is fast. If such a
// write hangs, the whole process stops responding, and the other members elect a new leader after the election timeout.
import {
  closeSync,
  constants,
  fdatasync,
  fstatSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  write,
  writeSync,
} from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { messageOf } from "../../base/index.ts";
import { inheritOwner } from "../../platform/files/index.ts";
import type { DiskOperation, DiskReader, ReadOperation, Work } from "../wal/index.ts";
import { makeDirectory, sync } from "./directories.ts";
import { storageError, withStorageError } from "./storage-errors.ts";

/** The size of the chunks in which zeros are written and files are read. */
const CHUNK_BYTES = 1024 * 1024;
const ZEROS = new Uint8Array(CHUNK_BYTES);
/** Only the owner may read the data. */
const FILE_MODE = 0o600;
/**
 * Whether log files are opened with O_DSYNC, which makes a write return only when its bytes are durable. That takes one
 * trip to Node's thread pool instead of two, and saves 40 % of the CPU time and 30 % of the latency per log record
 * (blocking-policy.ts describes the measurement). Outside Linux, O_DSYNC guarantees less than fdatasync.
 */
const HAS_DURABLE_WRITES = process.platform === "linux";

interface OpenFile {
  readonly handle: FileHandle;
  /** Whether writes are durable when they return. */
  readonly isDurable: boolean;
}

type Write = DiskOperation & { readonly type: "write" };

/** The files of one directory. Every failure is thrown as a StorageError that names the operation and the file. */
export class NodeDisk implements DiskReader {
  private readonly directory: string;
  private readonly files = new Map<string, OpenFile>();
  /** Files with bytes that need a sync to become durable. */
  private readonly unsynced = new Set<string>();

  /** Creates the directory, and those above it, if they don't exist, and syncs them. */
  constructor(directory: string) {
    this.directory = path.resolve(directory);
    withStorageError(`create ${this.directory}`, () => makeDirectory(this.directory));
  }

  list(): readonly string[] {
    return withStorageError(`list ${this.directory}`, () => readdirSync(this.directory));
  }

  read(name: string): Uint8Array | undefined {
    const file = this.path(name);
    // Don't use existsSync: it reports an I/O error as a missing file, which recovery would treat as corruption.
    return withStorageError(`read ${file}`, () => {
      const exists = statSync(file, { throwIfNoEntry: false }) !== undefined;
      return exists ? readWhole(file) : undefined;
    });
  }

  /** Performs one operation. */
  async run(operation: DiskOperation): Promise<void> {
    try {
      await this.runOperation(operation);
    } catch (error) {
      throw storageError(`${operation.type} ${this.path(fileNameOf(operation))}`, error);
    }
  }

  /** Performs the operations of a Work in order, then calls `done`. Stops at the first failure, with StorageError. */
  async perform(work: Work): Promise<void> {
    await this.runAll(work.operations);
    work.done();
  }

  /** Performs operations in order. Stops at the first failure, with StorageError. */
  async runAll(operations: Iterable<DiskOperation>): Promise<void> {
    for (const operation of operations) await this.run(operation);
  }

  /**
   * If `operations` are exactly one write and its sync, on an open O_DSYNC file without unsynced data, returns that
   * write, which `writeNow` can perform. Otherwise returns undefined.
   */
  durableWriteOf(operations: Iterable<DiskOperation>): Write | undefined {
    if (!Array.isArray(operations) || operations.length !== 2) return undefined;
    const [write, sync]: readonly DiskOperation[] = operations;
    if (write?.type !== "write" || sync?.type !== "sync" || sync.name !== write.name) return undefined;
    return this.files.get(write.name)?.isDurable && !this.unsynced.has(write.name) ? write : undefined;
  }

  /** Performs the write that `durableWriteOf` returned, and blocks until it is durable. */
  writeNow({ name, at, bytes }: Write): void {
    try {
      const descriptor = this.files.get(name)?.handle.fd;
      if (descriptor === undefined) throw new Error("the file is not open");
      for (let done = 0; done < bytes.length;) {
        const written = writeSync(descriptor, bytes, done, bytes.length - done, at + done);
        if (written === 0) throw new Error("no byte could be written");
        done += written;
      }
    } catch (error) {
      throw storageError(`write ${this.path(name)}`, error);
    }
  }

  async close(): Promise<void> {
    const files = [...this.files.values()];
    this.files.clear();
    for (const { handle } of files) await handle.close();
  }

  private async runOperation(operation: DiskOperation): Promise<void> {
    switch (operation.type) {
      case "create":
        return this.create(operation);
      case "write":
        return this.write(operation);
      case "sync":
        return this.sync(operation.name);
      case "rename":
        await rename(this.path(operation.from), this.path(operation.to));
        return this.recordRename(operation);
      case "remove":
        await this.closeFile(operation.name);
        this.unsynced.delete(operation.name);
        return rm(this.path(operation.name));
      case "sync-directory":
        return sync(this.directory);
      case "read":
        return readInto(this.path(operation.name), operation).catch((error) => {
          operation.error = messageOf(error);
        });
    }
  }

  private async create({ name, length }: DiskOperation & { type: "create" }): Promise<void> {
    await this.closeFile(name);
    const handle = await open(this.path(name), "w+", FILE_MODE);
    this.files.set(name, { handle, isDurable: false });
    this.unsynced.add(name);
    await inheritOwner(this.path(name));
    // Write zeros instead of a sparse file. That reserves the space, and later writes then change no metadata.
    for (let at = 0; at < length; at += CHUNK_BYTES) {
      await writeWhole(handle, { at, bytes: ZEROS.subarray(0, Math.min(CHUNK_BYTES, length - at)) });
    }
  }

  private async write(operation: Write): Promise<void> {
    const { handle, isDurable } = this.files.get(operation.name) ?? (await this.open(operation.name));
    if (!isDurable) this.unsynced.add(operation.name);
    await writeWhole(handle, operation);
  }

  private async sync(name: string): Promise<void> {
    const { handle, isDurable } = this.files.get(name) ?? (await this.open(name));
    if (isDurable && !this.unsynced.has(name)) return;
    await promisify(fdatasync)(handle.fd); // Yarn's file handles have no `datasync`
    this.unsynced.delete(name);
  }

  /** Updates the bookkeeping after a rename. The file is closed, and its next write reopens it under the new name. */
  private async recordRename({ from, to }: DiskOperation & { type: "rename" }): Promise<void> {
    await this.closeFile(to);
    await this.closeFile(from);
    this.unsynced.delete(to);
    if (this.unsynced.delete(from)) this.unsynced.add(to);
    await this.closeFullSegments(to);
  }

  /** Closes the older log segments when a new segment appears, because only the newest segment is written to. */
  private async closeFullSegments(newest: string): Promise<void> {
    if (!newest.endsWith(".wal")) return;
    for (const name of this.files.keys()) if (name.endsWith(".wal")) await this.closeFile(name);
  }

  private async open(name: string): Promise<OpenFile> {
    const isDurable = HAS_DURABLE_WRITES && isLog(name);
    const handle = await open(this.path(name), constants.O_RDWR | (isDurable ? constants.O_DSYNC : 0));
    const file = { handle, isDurable };
    this.files.set(name, file);
    // The file may have unsynced data from before it was opened, so its first sync must not be skipped.
    this.unsynced.add(name);
    return file;
  }

  private async closeFile(name: string): Promise<void> {
    const file = this.files.get(name);
    this.files.delete(name);
    await file?.handle.close();
  }

  private path(name: string): string {
    return path.join(this.directory, name);
  }
}

/** Returns the name of the file that an operation acts on, or "" if it acts on the directory. */
function fileNameOf(operation: DiskOperation): string {
  if ("name" in operation) return operation.name;
  return "from" in operation ? operation.from : "";
}

/** Whether a file is written repeatedly, one record at a time, unlike a snapshot or a temporary file. */
function isLog(name: string): boolean {
  return !name.endsWith(".snap") && !name.endsWith(".new");
}

/** Reads until `into` is full or the file ends. It opens the file itself, because an append may close the log's handle. */
async function readInto(file: string, { at, into }: ReadOperation): Promise<void> {
  const handle = await open(file, "r");
  try {
    for (let done = 0; done < into.length;) {
      const { bytesRead } = await handle.read(into, done, into.length - done, at + done);
      if (bytesRead === 0) return;
      done += bytesRead;
    }
  } finally {
    await handle.close();
  }
}

/** Writes all of `bytes`, continuing after short writes. Throws if a write makes no progress. */
async function writeWhole(
  handle: FileHandle,
  { at, bytes }: { readonly at: number; readonly bytes: Uint8Array },
): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const bytesWritten = await writeSome(handle.fd, { at: at + done, bytes: bytes.subarray(done) });
    if (bytesWritten === 0) throw new Error("no byte could be written");
    done += bytesWritten;
  }
}

/** Performs one write, and returns the bytes written. FileHandle.write would cost 50 % more than this callback API. */
function writeSome(
  descriptor: number,
  { at, bytes }: { readonly at: number; readonly bytes: Uint8Array },
): Promise<number> {
  return new Promise((resolve, reject) => {
    write(descriptor, bytes, 0, bytes.length, at, (error, written) =>
      error === null ? resolve(written) : reject(error),
    );
  });
}

/**
 * Reads a whole file. Chunks of zeros are not copied into the result, so the system allocates no memory for them. This
 * matters because the last log segment is mostly zeros, and its recovered entries keep the whole array alive.
 */
function readWhole(file: string): Uint8Array {
  const descriptor = openSync(file, "r");
  try {
    const bytes = new Uint8Array(fstatSync(descriptor).size);
    const chunk = new Uint8Array(Math.min(CHUNK_BYTES, bytes.length));
    for (let done = 0; done < bytes.length;) {
      const count = readSync(descriptor, chunk, 0, Math.min(chunk.length, bytes.length - done), done);
      if (count === 0) throw new Error("the file was truncated while being read");
      const read = chunk.subarray(0, count);
      if (Buffer.compare(read, ZEROS.subarray(0, count)) !== 0) bytes.set(read, done);
      done += count;
    }
    return bytes;
  } finally {
    closeSync(descriptor);
  }
}
