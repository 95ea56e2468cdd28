// Defragmentation: copies an lmdb file row by row, which leaves out its unused pages.
//
// lmdb-js's own compacting copy (`backup`) writes a wrong free list about once in fifteen times. The next write to that
// copy fails, or crashes the process (lmdb-js issue 198).
import { dirname } from "node:path";
import { type Row, TABLES, type Table, type Write } from "../../mvcc/index.ts";
import type { StorageError } from "../../wal/index.ts";
import { LmdbFile } from "../lmdb/lmdb-file.ts";
import { requireSpaceForCopy, sizeOf } from "../lmdb/lmdb-space.ts";

/** The approximate size of one transaction. It bounds both memory and the time spent reading in one turn. */
const TRANSACTION_BYTES = 2 * 1024 * 1024;

/**
 * Creates the file at `path` with the rows of `from`, which must not change meanwhile. Durable when it resolves;
 * rejects with StorageError, or with ENOSPC as soon as the complete copy would leave less than `reserveBytes` free.
 */
export async function copyRows(from: LmdbFile, path: string, reserveBytes = (): number => 0): Promise<void> {
  const dataBytes = from.sizes().bytesInUse;
  const requireSpace = (): void =>
    requireSpaceForCopy(dirname(path), { dataBytes, writtenBytes: sizeOf(path), reserveBytes: reserveBytes() });
  requireSpace();
  const failure = Promise.withResolvers<never>();
  failure.promise.catch(() => undefined); // it may reject while nothing awaits it
  const to = new LmdbFile(path, (error: StorageError) => failure.reject(error));
  try {
    for (const table of TABLES) {
      for (const writes of transactionsOf(table, from.range(table, {}))) {
        requireSpace();
        await Promise.race([to.write([writes]).flushed, failure.promise]);
      }
    }
  } finally {
    await Promise.race([to.close(), failure.promise]);
  }
}

function* transactionsOf(table: Table, rows: Iterable<Row>): Generator<readonly Write[], void, undefined> {
  let [writes, bytes]: [Write[], number] = [[], 0];
  for (const [key, value] of rows) {
    writes.push({ table, key, value });
    bytes += key.length + value.length;
    if (bytes < TRANSACTION_BYTES) continue;
    yield writes;
    [writes, bytes] = [[], 0];
  }
  if (writes.length > 0) yield writes;
}
