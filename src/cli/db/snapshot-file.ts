// A snapshot on its way to its file: written aside, checked, synced, renamed.
import { createHash } from "node:crypto";
import { closeSync, fsyncSync, openSync, readSync, renameSync, rmSync, writeSync } from "node:fs";
import path from "node:path";
import { CommandFailure } from "./session.ts";

/** The stream ends with the hash of all that came before. */
const HASH_BYTES = 32;
const CHUNK_BYTES = 1 << 20;

/** Not for two at a time: the file beside it, with `.part` at the end of its name, is overwritten. */
export class SnapshotFile {
  readonly #path: string;
  readonly #part: string;
  #handle: number | undefined;
  #bytes = 0;

  /** Throws the file system's error. */
  constructor(file: string) {
    this.#path = file;
    this.#part = `${file}.part`;
    this.#handle = openSync(this.#part, "w+", 0o600);
  }

  /** How much has been written. */
  get bytes(): number {
    return this.#bytes;
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#open(), bytes, at);
    this.#bytes += bytes.length;
  }

  /** Checks the hash, and gives the file its name when it is safe on the disk. Throws CommandFailure if the snapshot is damaged. */
  finish(): void {
    this.#check();
    fsyncSync(this.#open());
    this.#closeHandle();
    renameSync(this.#part, this.#path);
    syncDirectory(path.dirname(this.#path));
  }

  /** Removes what is not finished. */
  close(): void {
    if (this.#handle === undefined) return;
    this.#closeHandle();
    rmSync(this.#part, { force: true });
  }

  #check(): void {
    const hash = createHash("sha256");
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const contentBytes = this.#bytes - HASH_BYTES;
    if (contentBytes < 0) throw new CommandFailure(`the snapshot is cut short: ${this.#bytes} bytes`);
    for (let at = 0; at < contentBytes; ) {
      const read = readSync(this.#open(), chunk, 0, Math.min(CHUNK_BYTES, contentBytes - at), at);
      hash.update(chunk.subarray(0, read));
      at += read;
    }
    const sent = Buffer.alloc(HASH_BYTES);
    readSync(this.#open(), sent, 0, HASH_BYTES, contentBytes);
    if (!hash.digest().equals(sent))
      throw new CommandFailure("the snapshot is damaged: its hash does not fit; nothing is saved");
  }

  #open(): number {
    if (this.#handle === undefined) throw new Error("the snapshot's file is closed");
    return this.#handle;
  }

  #closeHandle(): void {
    if (this.#handle !== undefined) closeSync(this.#handle);
    this.#handle = undefined;
  }
}

function syncDirectory(directory: string): void {
  const handle = openSync(directory, "r");
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}
