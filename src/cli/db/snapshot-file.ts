// The file of a snapshot that is being saved: written under a temporary name, checked, synced, then renamed.
import { createHash } from "node:crypto";
import { closeSync, fsyncSync, openSync, readSync, renameSync, rmSync, writeSync } from "node:fs";
import path from "node:path";
import { CommandFailure } from "./session.ts";

/** The stream ends with the hash of all preceding bytes. */
const HASH_BYTES = 32;
const CHUNK_BYTES = 1 << 20;

/** Overwrites the file of the same name with `.part` appended, so two saves to one path must not overlap. */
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

  /** The number of bytes written. */
  get bytes(): number {
    return this.#bytes;
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#open(), bytes, at);
    this.#bytes += bytes.length;
  }

  /** Checks the hash, syncs the file and renames it. Throws CommandFailure if the snapshot is damaged. */
  finish(): void {
    this.#check();
    fsyncSync(this.#open());
    this.#closeHandle();
    renameSync(this.#part, this.#path);
    syncDirectory(path.dirname(this.#path));
  }

  /** Removes an unfinished file. */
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
