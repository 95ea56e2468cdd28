// The disk space that lmdb files need.
//
// Space must be checked before lmdb runs out of it, because lmdb-js 3.5.6 does not survive that reliably:
//
// - If it cannot write the first pages of a new file, `EnvWrap::openEnv` deletes its `ExtendedEnv`, and `closeEnv`
//   deletes that object again (SIGSEGV).
// - It maps a new lock file without allocating its blocks, and then writes to the mapping (SIGBUS).
// - After a failed transaction the file cannot be closed, so deleting the file does not free its space.
import { existsSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { requireFreeBytes } from "../../../platform/files/index.ts";
import type { Row } from "../../mvcc/index.ts";
import { FULL_BYTES } from "../directories.ts";

const PAGE_BYTES = 4096;
const PAGE_HEADER_BYTES = 24;
const ROW_HEADER_BYTES = 12;
/** Covers a lock file and both meta pages, even with the largest page size. */
const NEW_FILE_BYTES = 192 * 1024;
/** Allows for branch pages, and for the pages that the transactions of a copy replace. */
const COPY_FACTOR = 1.1;

interface CopyProgress {
  /** The size of the pages that hold the rows to copy. */
  readonly dataBytes: number;
  /** The current size of the copy. */
  readonly writtenBytes: number;
  /** The space to leave free for other files. */
  readonly reserveBytes: number;
}

/** Throws ENOSPC unless the rest of a copy fits. Call it before each transaction, because other files grow too. */
export function requireSpaceForCopy(directory: string, { dataBytes, writtenBytes, reserveBytes }: CopyProgress): void {
  const copyBytes = Math.max(COPY_FACTOR * dataBytes, writtenBytes);
  requireFreeBytes(directory, copyBytes + FULL_BYTES + reserveBytes, { writtenBytes });
}

/** Estimates the size of the pages that `rows` occupy when they are inserted in key order. */
export function estimateDataBytes(rows: Iterable<Row>): number {
  let pages = 0;
  for (const [key, value] of rows) {
    const rowsPerPage = Math.floor((PAGE_BYTES - PAGE_HEADER_BYTES) / (ROW_HEADER_BYTES + key.length + value.length));
    // A page split moves the last row to the new page. A large value has pages of its own.
    if (rowsPerPage >= 2) pages += 1 / (rowsPerPage - 1);
    else pages += Math.ceil((PAGE_HEADER_BYTES + value.length) / PAGE_BYTES);
  }
  return Math.ceil(pages) * PAGE_BYTES;
}

/** Throws a system error if lmdb could not create `file` or its lock file. A trial write also detects disk quotas. */
export function requireSpaceToOpen(file: string): void {
  if (sizeOf(file) > 0 && existsSync(`${file}-lock`)) return;
  const probe = `${file}-probe`;
  try {
    writeFileSync(probe, new Uint8Array(NEW_FILE_BYTES), { mode: 0o600 });
  } finally {
    rmSync(probe, { force: true });
  }
}

/** Deletes an unfinished copy, and frees its space even if it is still open. lmdb may still read its meta pages. */
export function discardCopy(file: string): void {
  if (sizeOf(file) > NEW_FILE_BYTES) truncateSync(file, NEW_FILE_BYTES);
  for (const each of [file, `${file}-lock`]) rmSync(each, { force: true });
}

/** Returns 0 for a missing file. */
export function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}
