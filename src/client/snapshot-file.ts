// Saves a snapshot atomically: the file is written under a temporary name, verified, synced, and then renamed.
import { createHash } from "node:crypto";
import { fsync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { requireFreeBytes } from "../platform/files/index.ts";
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
   * Throws ENOSPC if the snapshot would not fit on the disk. Call it before writing. `contentBytes` excludes the hash.
   */
  requireSpace(contentBytes: number): void {
    requireFreeBytes(path.dirname(this.#names.part), contentBytes + HASH_BYTES);
  }

  async write(bytes: Uint8Array): Promise<void> {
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

  async #check(): Promise<void> {
    const contentBytes = this.#bytes - HASH_BYTES;
    if (contentBytes < 0) throw new RpcError("data-loss", `the snapshot is cut short: ${this.#bytes} bytes`);
    const hash = createHash("sha256");
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const read = async (offset: number, length: number): Promise<Buffer> => {
      const { bytesRead } = await this.#handle.read(chunk, 0, length, offset);
      return chunk.subarray(0, bytesRead);
    };
    for (let offset = 0; offset < contentBytes; offset += CHUNK_BYTES)
      hash.update(await read(offset, Math.min(CHUNK_BYTES, contentBytes - offset)));
    if (!hash.digest().equals(await read(contentBytes, HASH_BYTES)))
      throw new RpcError("data-loss", "the snapshot is damaged: its hash does not fit; nothing is saved");
  }
}

/** Flushes a file to disk through its descriptor, because file handles under Yarn lack the `sync` method. */
function sync({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}
