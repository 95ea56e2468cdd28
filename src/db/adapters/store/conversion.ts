// Converts a closed store from lmdb, which releases up to 0.5.0 wrote, to SQLite.
//
// A crash after any step is safe, because the newest file of an engine determines its format (generations.ts):
//
// 1. Write the copy under a temporary name, sync it, and compare it with the original.
// 2. Raise the directory's format version. From now on, those releases reject the directory.
// 3. Rename the copy to the next generation, sync the directory, and delete the original.
//
// Releases 0.6.0 to 0.8.0 take the same steps while they serve, so a conversion that they began is handled alike.
import { existsSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import path from "node:path";
import { isSystemError } from "../../../base/index.ts";
import { TRANSFER_RESERVE_BYTES } from "../../mvcc/index.ts";
import { isEngineName } from "../../replica/index.ts";
import { type Identity, StorageError } from "../../wal/index.ts";
import { sizeOf, sync } from "../directories.ts";
import { LMDB, LmdbFile } from "../lmdb/lmdb-file.ts";
import { INDEX_ENTRY_BYTES } from "../sqlite/schema.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { storageError } from "../storage-errors.ts";
import { copyRows, requireSpaceForCopy, verifyCopy } from "./copy-rows.ts";
import { newestGeneration, pathOf, removeDatabase, renameDatabase } from "./generations.ts";
import { allowSqlite } from "./version-file.ts";

/** The engines in a store directory that use lmdb. An unreadable engine is left out: opening it reports the error. */
export function lmdbEngines(store: string): readonly string[] {
  if (!existsSync(store)) return [];
  return readdirSync(store).filter((name) => {
    try {
      return isEngineName(name) && newestGeneration(path.join(store, name))?.format === LMDB;
    } catch (error) {
      if (isSystemError(error)) return false;
      throw error;
    }
  });
}

/**
 * Converts the engine `name` if it uses lmdb, without blocking the event loop. Rejects with CorruptionError or
 * StorageError. If the copy does not fit or is faulty, it is deleted, and nothing else has changed.
 */
export async function convertEngine(store: string, name: string, identity: Identity): Promise<void> {
  const directory = path.join(store, name);
  const generation = newestGeneration(directory);
  if (generation?.format !== LMDB) return;
  const original = pathOf(directory, generation);
  const converted = pathOf(directory, { number: generation.number + 1, format: SQLITE });
  const temporary = `${converted}.new`;
  try {
    removeDatabase(temporary, SQLITE);
    await writeCopy(original, temporary);
    await allowSqlite(store, identity);
    renameDatabase({ from: temporary, to: converted }, SQLITE);
    await sync(directory);
    for (const file of [original, original + LMDB.companionSuffix]) await rm(file, { force: true });
  } catch (cause) {
    removeDatabase(temporary, SQLITE);
    const error = storageError(`convert ${original} to SQLite`, cause);
    // With a lack of space as its cause, the member would serve reads and retry, instead of reporting what it needs.
    throw error instanceof StorageError ? new StorageError(error.message) : error;
  }
}

async function writeCopy(original: string, copy: string): Promise<void> {
  const source = new LmdbFile(original);
  try {
    // SQLite needs about as much space for the rows as lmdb does, but it stores each key again in an index.
    const dataBytes = source.sizes().bytesInUse + source.rows * INDEX_ENTRY_BYTES;
    // There is no way back after the conversion, so it leaves the space that the member needs to start.
    const requireSpace = (): void =>
      requireSpaceForCopy(path.dirname(copy), {
        dataBytes,
        writtenBytes: sizeOf(copy),
        reserveBytes: TRANSFER_RESERVE_BYTES,
      });
    requireSpace();
    await copyRows(source, SQLITE.build(copy), requireSpace);
    await verifyCopy(source, copy);
  } finally {
    source.close();
  }
}
