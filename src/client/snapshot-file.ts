// Saves a snapshot atomically: the file is written under a temporary name, verified, synced, and then renamed.
import { createHash } from "node:crypto";
import { fsync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { noSpaceError, type SpaceShortage, usableBytes } from "../platform/files/index.ts";
import { RpcError } from "../protocol/etcd/index.ts";

/** The size of the SHA-256 hash at the end of a snapshot, which covers all preceding bytes. */
const HASH_BYTES = 32;
const CHUNK_BYTES = 1 << 20;

interface Names {
  /** The final path of the snapshot. */
  readonly file: string;
  /** The temporary path that is used until the snapshot is complete. An existing file at this path is overwritten. */
  readonly part: string;
}

/** A snapshot file that is being written. All methods propagate file system errors. */
export class SnapshotFile {
  readonly #names: Names;
  readonly #handle: FileHandle;
  #bytes = 0;
  /** Set if the snapshot fits only if the file system compresses it. */
  #shortage: SpaceShortage | undefined;
  #syncedBytes = 0;

  private constructor(names: Names, handle: FileHandle) {
    this.#names = names;
    this.#handle = handle;
  }

  static async create(names: Names): Promise<SnapshotFile> {
    return new SnapshotFile(names, await open(names.part, "w+", 0o600));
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
    const availableBytes = usableBytes(path.dirname(this.#names.part));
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

  /** Checks the hash, syncs the file and renames it. Rejects with RpcError "data-loss" if the snapshot is damaged. */
  async finish(): Promise<void> {
    const { file, part } = this.#names;
    await this.#check();
    await sync(this.#handle);
    await rename(part, file);
    const directory = await open(path.dirname(file), "r");
    await sync(directory).finally(() => directory.close());
  }

  /** Closes the file, and removes it if it is unfinished. */
  async close(): Promise<void> {
    await this.#handle.close();
    await rm(this.#names.part, { force: true });
  }

  /** The other half is left for other programs, such as a member on the same volume. */
  async #requireHalfFree(nextBytes: number, shortage: SpaceShortage): Promise<void> {
    const directory = path.dirname(this.#names.part);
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

/** Flushes a file to disk through its descriptor, because file handles under Yarn lack the `sync` method. */
function sync({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}
