// An open file of etcd's storage engine, bbolt: a backup, or the store of an etcd member.
import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { ARCHIVE_HEADER_BYTES, archiveProblem } from "./archive-format.ts";

const CHUNK_BYTES = 1 << 20;
/** A backup ends with the SHA-256 of everything before it. */
const HASH_BYTES = 32;
/** A bbolt file consists of whole pages, so 32 extra bytes must be a hash. etcd uses the same rule. */
const PAGE_BYTES_MIN = 512;

export interface BackupFile {
  /** The file name, for messages. */
  readonly file: string;
  readonly descriptor: number;
  /** The file size, excluding the trailing hash. */
  readonly totalBytes: number;
}

type Progress = (doneBytes: number, totalBytes: number) => void;

interface OpenOptions {
  /** Accepts a file whose checksum is missing or wrong. */
  readonly skipHashCheck: boolean;
  /** Creates the error for an invalid file. */
  readonly invalid: (reason: string) => Error;
  readonly progress?: Progress;
}

/**
 * Opens a backup for reading, and verifies its checksum, which is returned as `hash` unless the check is skipped. The
 * caller must close the descriptor. Throws ServerConfigError if the file cannot be opened, or the result of `invalid`.
 */
export function openBackup(
  file: string,
  { skipHashCheck, invalid, progress }: OpenOptions,
): BackupFile & { readonly hash?: Buffer } {
  const descriptor = openFile(file);
  try {
    const stats = fstatSync(descriptor);
    if (stats.isDirectory()) throw invalid("it is a directory; name a backup file");
    if (!stats.isFile()) throw invalid("it is not a regular file; save the backup to a file first");
    const problem = archiveProblem(readAt(descriptor, { at: 0, length: ARCHIVE_HEADER_BYTES }));
    if (problem !== undefined) throw invalid(problem);
    const hasHash = stats.size % PAGE_BYTES_MIN === HASH_BYTES;
    const totalBytes = hasHash ? stats.size - HASH_BYTES : stats.size;
    if (totalBytes === 0) throw invalid("it is empty");
    const backup = { file, descriptor, totalBytes };
    if (skipHashCheck) return backup;
    if (stats.size % PAGE_BYTES_MIN === 0)
      throw invalid(
        "it has no checksum; add --skip-hash-check if it is a copy of etcd's member/snap/db. Otherwise, it may be truncated",
      );
    const hash = hashOf(backup, progress);
    if (!hash.equals(readAt(descriptor, { at: totalBytes, length: HASH_BYTES })))
      throw invalid("its checksum is wrong; the file was changed or truncated after it was written");
    return { ...backup, hash };
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}

/** Opens a file for reading, and returns its descriptor. Throws ServerConfigError. */
export function openFile(file: string): number {
  try {
    return openSync(file, "r");
  } catch (error) {
    throw new ServerConfigError(`cannot read ${file}: ${messageOf(error)}`);
  }
}

/** SHA-256 over `totalBytes`. */
export function hashOf({ descriptor, totalBytes }: BackupFile, progress?: Progress): Buffer {
  const hash = createHash("sha256");
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  for (let at = 0; at < totalBytes; at += CHUNK_BYTES) {
    progress?.(at, totalBytes);
    const length = readSync(descriptor, chunk, 0, Math.min(CHUNK_BYTES, totalBytes - at), at);
    hash.update(chunk.subarray(0, length));
  }
  return hash.digest();
}

/** Reads `length` bytes at offset `at`, or fewer if the file ends first. */
export function readAt(
  descriptor: number,
  { at, length }: { readonly at: number; readonly length: number },
): Uint8Array {
  if (length <= 0) return new Uint8Array(0);
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, readSync(descriptor, bytes, 0, length, at));
}
