// Direct access to SQLite's write-ahead log (WAL), which is unrelated to the Raft log. SQLite holds no locks on this
// file, so it is safe to open with node:fs.
import { closeSync, fsyncSync, openSync, readSync, writeSync } from "node:fs";
import { sizeOf } from "../directories.ts";

export const WAL_SUFFIX = "-wal";
const CHUNK_BYTES = 1024 * 1024;

/** Returns the size of the WAL of the database at `path`, or 0 if it has none. */
export function walBytes(path: string): number {
  return sizeOf(path + WAL_SUFFIX);
}

/**
 * Makes everything that can be read from the WAL of the database at `path` durable. Throws system errors.
 *
 * After a failed sync, Linux keeps the unwritten pages in its cache, but marks them as clean. The next process then
 * reads a commit that a power failure would lose, and another sync would write nothing. So this function overwrites the
 * file with its own content. Unlike a checkpoint, that needs no free space, except on a copy-on-write file system.
 */
export function rewriteWal(path: string): void {
  if (walBytes(path) === 0) return;
  const descriptor = openSync(path + WAL_SUFFIX, "r+");
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let position = 0; ; ) {
      const length = readSync(descriptor, chunk, 0, chunk.length, position);
      if (length === 0) break;
      position += writeSync(descriptor, chunk, 0, length, position);
    }
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
