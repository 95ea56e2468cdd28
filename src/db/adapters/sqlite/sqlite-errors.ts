// Translates SQLite's errors into the errors of the storage layer. They are recognized by their texts, because Deno
// omits SQLite's error codes.
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { messageOf } from "../../../base/index.ts";
import { CorruptionError, StorageError } from "../../wal/index.ts";
import { sizeOf } from "../directories.ts";
import { isOutOfSpace } from "../out-of-space.ts";
import { storageError } from "../storage-errors.ts";
import { walFileBytes } from "./wal-file.ts";

export const SQLITE_BUSY = "database is locked";
export const SQLITE_NOTADB = "file is not a database";
export const SQLITE_FULL = "database or disk is full";
const SQLITE_IOERR = "disk I/O error";
const SQLITE_CANTOPEN = "unable to open database file";
/** The messages for a corrupt page, header or schema. */
const DAMAGE_TEXTS = [
  SQLITE_NOTADB,
  "database disk image is malformed",
  "malformed database schema",
  "unsupported file format",
  "no such table",
  "no such column",
  "string or blob too big",
];

const PROBE_BYTES = 64 * 1024;

export function damageError(path: string, reason: string): CorruptionError {
  return new CorruptionError(path, `the store is damaged: ${reason}`);
}

/** Returns the error to throw when reading the database at `path` has failed. */
export function readError(path: string, error: unknown): Error {
  const message = messageOf(error);
  const isDamage = DAMAGE_TEXTS.some((text) => message.startsWith(text));
  return isDamage ? damageError(path, message) : storageError(`read ${path}`, error);
}

/** Returns the error to throw when opening the database for writing has failed. */
export function openError(path: string, error: unknown): Error {
  const asReadError = readError(path, error);
  if (asReadError instanceof CorruptionError) return asReadError;
  if (messageOf(error) === SQLITE_BUSY)
    return storageError(`open ${path}`, "another program, such as the sqlite3 shell, is using the file; close it");
  return storageError(`open ${path}`, systemCause(path, error));
}

/** Returns the error to report when a transaction or a checkpoint has failed. */
export function writeError(path: string, error: unknown): StorageError {
  const failure = storageError(`write ${path}`, systemCause(path, error));
  return failure instanceof StorageError ? failure : new StorageError(failure.message, { cause: failure });
}

/** Returns the system error behind `error` if that is a lack of space, and otherwise `error` itself. */
function systemCause(path: string, error: unknown): unknown {
  const message = messageOf(error);
  if (message === SQLITE_FULL)
    return Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC", syscall: "write" });
  if (message !== SQLITE_IOERR && message !== SQLITE_CANTOPEN) return error;
  // SQLite hides errno, so an exceeded disk quota or file size limit looks like a failing disk.
  try {
    writeProbe(path);
  } catch (probeError) {
    if (isOutOfSpace(probeError)) return probeError;
  }
  return error;
}

/** Tests whether the database's files could grow, by writing to a sparse file of the same size. */
function writeProbe(path: string): void {
  const probe = `${path}-probe`;
  const descriptor = openSync(probe, "w", 0o600);
  try {
    rmSync(probe);
    const start = Math.max(sizeOf(path), walFileBytes(path));
    const zeros = new Uint8Array(PROBE_BYTES);
    for (let written = 0; written < PROBE_BYTES;)
      written += writeSync(descriptor, zeros, written, PROBE_BYTES - written, start + written);
  } finally {
    closeSync(descriptor);
  }
}
