// Writes a snapshot under a temporary name, and verifies and syncs it, so that the caller can rename it atomically.
import { createHash } from "node:crypto";
import { fsync } from "node:fs";
import { type FileHandle, lstat, open, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { noSpaceError, type SpaceShortage, usableBytes } from "../platform/files/index.ts";
import { RpcError } from "../protocol/etcd/index.ts";

/** The size of the SHA-256 hash at the end of a snapshot, which covers all preceding bytes. */
const HASH_BYTES = 32;
const CHUNK_BYTES = 1 << 20;

/** A snapshot file that is being written. All methods propagate file system errors. */
export class SnapshotFile {
  readonly #part: string;
  readonly #handle: FileHandle;
  #bytes = 0;
  /** Set if the snapshot fits only if the file system compresses it. */
  #shortage: SpaceShortage | undefined;
  #syncedBytes = 0;

  private constructor(part: string, handle: FileHandle) {
    this.#part = part;
    this.#handle = handle;
  }

  /** `part` is the temporary path. An existing file at this path is deleted, because a killed save may have left it. */
  static async create({ part }: { readonly part: string }): Promise<SnapshotFile> {
    await rm(part, { force: true }); // if its save is still running, the two must not write into the same file
    return new SnapshotFile(part, await open(part, "wx+", 0o600));
  }

  /** The number of bytes written. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Announces the size of the snapshot without its hash. Call it before writing. A snapshot that exceeds the free space
   * may still fit on a compressing file system, so it is written anyway, but may use only half of that space.
   */
  expectSize(contentBytes: number): void {
    const neededBytes = contentBytes + HASH_BYTES;
    const availableBytes = usableBytes(path.dirname(this.#part));
    if (neededBytes > availableBytes) this.#shortage = { neededBytes, availableBytes };
  }

  /** Appends to the file. Rejects with ENOSPC if that could exceed the limit of `expectSize`. */
  async write(bytes: Uint8Array): Promise<void> {
    if (this.#shortage !== undefined) await this.#requireHalfFree(bytes.length, this.#shortage);
    let offset = 0;
    while (offset < bytes.length) {
      const { bytesWritten } = await this.#handle.write(bytes, offset, bytes.length - offset);
      offset += bytesWritten;
    }
    this.#bytes += bytes.length;
  }

  /** Checks the hash, and syncs the file. Rejects with RpcError if the snapshot is damaged or has been deleted. */
  async finish(): Promise<void> {
    await this.#check();
    await sync(this.#handle);
    if (!(await this.#hasName()))
      throw new RpcError(
        "failed-precondition",
        `another save to the same file has deleted ${this.#part}; nothing was saved`,
      );
  }

  /** Closes the file, and removes it unless it has been renamed. */
  async close(): Promise<void> {
    const hasName = await this.#hasName().finally(() => this.#handle.close());
    if (hasName) await rm(this.#part, { force: true });
  }

  /** Whether the temporary path still refers to this file. */
  async #hasName(): Promise<boolean> {
    const named = await lstat(this.#part).catch(() => undefined);
    return named !== undefined && named.ino === (await this.#handle.stat()).ino;
  }

  /** The other half is left for other programs, such as a member on the same volume. */
  async #requireHalfFree(nextBytes: number, shortage: SpaceShortage): Promise<void> {
    const directory = path.dirname(this.#part);
    const fits = (): boolean => {
      const unsyncedBytes = this.#bytes - this.#syncedBytes + nextBytes;
      return usableBytes(directory) - unsyncedBytes > shortage.availableBytes / 2;
    };
    if (fits()) return;
    await sync(this.#handle); // the file system compresses the data, and accounts for it, when it is written out
    this.#syncedBytes = this.#bytes;
    if (!fits()) throw noSpaceError(directory, shortage);
  }

  async #check(): Promise<void> {
    const contentBytes = this.#bytes - HASH_BYTES;
    if (contentBytes < 0) throw new RpcError("data-loss", `the snapshot is truncated: ${this.#bytes} bytes`);
    const hash = createHash("sha256");
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const read = async (offset: number, length: number): Promise<Buffer> => {
      const { bytesRead } = await this.#handle.read(chunk, 0, length, offset);
      return chunk.subarray(0, bytesRead);
    };
    for (let offset = 0; offset < contentBytes; offset += CHUNK_BYTES)
      hash.update(await read(offset, Math.min(CHUNK_BYTES, contentBytes - offset)));
    if (!hash.digest().equals(await read(contentBytes, HASH_BYTES)))
      throw new RpcError("data-loss", "the snapshot is corrupt: its checksum does not match; nothing was saved");
  }
}

/** Flushes a file or a directory to disk. */
export async function syncPath(file: string): Promise<void> {
  const handle = await open(file, "r");
  await sync(handle).finally(() => handle.close());
}

/** Flushes a file to disk through its descriptor, because file handles under Yarn lack the `sync` method. */
function sync({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}
