// Recognizes a backup file, and reads its summary. Only a few pages are read, and the checksum is not verified.
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { isSystemError } from "../base/index.ts";
import { BoltError, BoltFile, lastRevisionIn, originIn, type ReadFile } from "../db/mvcc/inspect/index.ts";
import type { BackupSummary } from "./supersession.ts";

const CHECKSUM_BYTES = 32;
/** A bbolt file consists of whole pages, so any other size means that it has a checksum or is truncated. */
const PAGE_BYTES_MIN = 512;

export interface StoredBackup extends BackupSummary {
  readonly file: string;
  /** Equal for files with the same content. */
  readonly fingerprint: string;
  readonly modified: Date;
}

/** Returns undefined if `file` is missing or is not a backup. Follows symbolic links. Throws file system errors. */
export function readStoredBackup(file: string): StoredBackup | undefined {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (!stats?.isFile()) return undefined; // opening a pipe would block
  const { size, mtime: modified } = stats;
  const descriptor = openSync(file, "r");
  const read: ReadFile = (at, length) => {
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, size - at)));
    return bytes.length === 0 ? bytes : bytes.subarray(0, readSync(descriptor, bytes, 0, bytes.length, at));
  };
  try {
    const summary = summaryOf(read, size);
    if (summary === undefined) return undefined;
    const checksum = Buffer.from(read(size - CHECKSUM_BYTES, CHECKSUM_BYTES)).toString("hex");
    return { ...summary, file, fingerprint: `${size} ${checksum}`, modified };
  } finally {
    closeSync(descriptor);
  }
}

function summaryOf(read: ReadFile, sizeBytes: number): BackupSummary | undefined {
  let content: BoltFile | undefined;
  try {
    content = new BoltFile(read);
    const origin = originIn(read);
    if (origin !== undefined) return { origin };
    // Without a checksum, this is a database, such as the store of an etcd member.
    return sizeBytes % PAGE_BYTES_MIN === 0 ? undefined : { origin: "unknown", revision: lastRevisionIn(content) };
  } catch (error) {
    if (isSystemError(error)) throw error;
    return content === undefined && error instanceof BoltError ? undefined : { origin: "damaged" };
  }
}
