// Copies a store's file row by row, which leaves out its unused pages and can change its format.
import { setImmediate as nextTurn } from "node:timers/promises";
import { messageOf } from "../../../base/index.ts";
import { requireFreeBytes } from "../../../platform/files/index.ts";
import {
  COMMIT_BYTES,
  type EngineReader,
  type Row,
  STORE_COPY_FACTOR,
  TABLES,
  type Table,
  type Write,
} from "../../mvcc/index.ts";
import { CorruptionError } from "../../wal/index.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import type { FileBuilder } from "./store-file.ts";

/** The limits of one batch of rows. They bound both memory and the time spent reading in one event loop iteration. */
const BATCH = { bytesMax: 2 * 1024 * 1024, rowsMax: 10_000 };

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
  const copyBytes = Math.max(STORE_COPY_FACTOR * dataBytes, writtenBytes);
  requireFreeBytes(directory, copyBytes + COMMIT_BYTES + reserveBytes, { writtenBytes });
}

/**
 * Fills a new file with the rows of `source`, which must not change meanwhile. The file is durable when the promise
 * resolves. `beforeBatch` can abort the copy by throwing. After any failure, the caller must delete the file.
 */
export async function copyRows(source: EngineReader, builder: FileBuilder, beforeBatch: () => void): Promise<void> {
  try {
    for (const table of TABLES) {
      for (const writes of batchesOf(source, table)) {
        beforeBatch();
        await builder.append(writes);
      }
    }
    await builder.finish();
  } catch (error) {
    await builder.abort();
    throw error;
  }
}

/**
 * Reads a finished copy, and rejects unless it has exactly the rows of `source`. A corrupt copy never causes a
 * CorruptionError, because the store in use is intact.
 */
export async function verifyCopy(source: EngineReader, path: string): Promise<void> {
  const copy = withCopyErrors(() => SQLITE.openReadOnly(path));
  try {
    for (const table of TABLES) {
      const rows = copy.range(table, {})[Symbol.iterator]();
      const nextRow = (): Row | undefined => withCopyErrors(() => rows.next().value);
      for (const batch of batchesOf(source, table)) {
        const isEqual = batch.every((expected) => isSameRow(expected, nextRow()));
        if (!isEqual) throw faultyCopyError(`its table "${table}" differs from the original`);
        await nextTurn();
      }
      if (nextRow() !== undefined) throw faultyCopyError(`its table "${table}" has more rows than the original`);
    }
  } finally {
    await copy.close();
  }
}

function withCopyErrors<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw faultyCopyError(error instanceof CorruptionError ? "it has a corrupt page" : messageOf(error));
  }
}

function faultyCopyError(reason: string): Error {
  return new Error(`the copy is faulty and was discarded: ${reason}; the original is unchanged, but check the disk`);
}

type Put = Write & { readonly value: Uint8Array };

function isSameRow(expected: Put, row: Row | undefined): boolean {
  if (row === undefined) return false;
  const [key, value] = row;
  return Buffer.compare(key, expected.key) === 0 && Buffer.compare(value, expected.value) === 0;
}

function* batchesOf(source: EngineReader, table: Table): Generator<readonly Put[], void, undefined> {
  let batch: Put[] = [];
  let bytes = 0;
  for (const [key, value] of source.range(table, {})) {
    batch.push({ table, key, value });
    bytes += key.length + value.length;
    if (bytes < BATCH.bytesMax && batch.length < BATCH.rowsMax) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
