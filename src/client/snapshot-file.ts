// The file of a snapshot that is being saved: written under a temporary name, checked, synced, then renamed.
import { createHash } from "node:crypto";
import { fsync } from "node:fs";
import { type FileHandle, open, rename, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { requireFreeBytes } from "../platform/files/index.ts";
import { RpcError } from "../protocol/etcd/index.ts";

/** The stream ends with the hash of all preceding bytes. */
const HASH_BYTES = 32;
const CHUNK_BYTES = 1 << 20;

interface Names {
  readonly file: string;
  /** Its name until it is complete. A file of that name is overwritten. */
  readonly part: string;
}

/** All methods reject with the file system's errors. */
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

  /** Call it before the first write, with the snapshot's size without its hash. Throws ENOSPC if it would not fit. */
  requireSpace(contentBytes: number): void {
    requireFreeBytes(path.dirname(this.#names.part), contentBytes + HASH_BYTES);
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) at += (await this.#handle.write(bytes, at, bytes.length - at)).bytesWritten;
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
    const read = async (at: number, length: number): Promise<Buffer> =>
      chunk.subarray(0, (await this.#handle.read(chunk, 0, length, at)).bytesRead);
    for (let at = 0; at < contentBytes; at += CHUNK_BYTES)
      hash.update(await read(at, Math.min(CHUNK_BYTES, contentBytes - at)));
    if (!hash.digest().equals(await read(contentBytes, HASH_BYTES)))
      throw new RpcError("data-loss", "the snapshot is damaged: its hash does not fit; nothing is saved");
  }
}

/** Yarn's file handles have no `sync`. */
function sync({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}
