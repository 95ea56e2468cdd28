// An open file of etcd's storage engine, bbolt: a backup, or the store of an etcd member.
import { createHash } from "node:crypto";
import { readSync } from "node:fs";

const CHUNK_BYTES = 1 << 20;

export interface BackupFile {
  /** Its name in messages. */
  readonly file: string;
  readonly descriptor: number;
  /** Without the hash at the end of a backup. */
  readonly totalBytes: number;
}

/** SHA-256 over `totalBytes`. */
export function hashOf({ descriptor, totalBytes }: Omit<BackupFile, "file">): Buffer {
  const hash = createHash("sha256");
  for (let at = 0; at < totalBytes; at += CHUNK_BYTES)
    hash.update(readAt(descriptor, { at, length: Math.min(CHUNK_BYTES, totalBytes - at) }));
  return hash.digest();
}

/** Fewer than `length` bytes at the end of the file. */
export function readAt(
  descriptor: number,
  { at, length }: { readonly at: number; readonly length: number },
): Uint8Array {
  if (length <= 0) return new Uint8Array(0);
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, readSync(descriptor, bytes, 0, length, at));
}
