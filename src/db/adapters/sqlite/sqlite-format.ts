// The SQLite format of a store: opening a file, building a copy, and recovering a file on a full disk.
import { dirname } from "node:path";
import { freeBytes, sizeOf } from "../directories.ts";
import { isOutOfSpace } from "../out-of-space.ts";
import { type FileBuilder, readOnlyFile, type StoreFile, type WritableFormat } from "../store/store-file.ts";
import { BEGIN_BUILD, connectReadOnly, connectWritable, createEmptyFile, USE_WAL } from "./connections.ts";
import { openError, readError } from "./sqlite-errors.ts";
import { SqliteFile } from "./sqlite-file.ts";
import { SqliteReader } from "./sqlite-reader.ts";
import { SqliteWriter } from "./sqlite-writer.ts";
import { rewriteWal, WAL_SUFFIX, walFileBytes } from "./wal-file.ts";

export const SQLITE: WritableFormat = {
  extension: "sqlite",
  companionSuffix: WAL_SUFFIX,
  open: (path, onFailure) => new SqliteFile(path, onFailure),
  openReadOnly,
  build,
  recover,
};

function openReadOnly(path: string): StoreFile {
  const reader = readOnlyReader(path);
  const fileBytes = sizeOf(path);
  return readOnlyFile(path, reader, () => reader.sizes(fileBytes));
}

function readOnlyReader(path: string): SqliteReader {
  try {
    const reader = new SqliteReader(connectReadOnly(path), path);
    reader.begin();
    return reader;
  } catch (error) {
    throw readError(path, error);
  }
}

function build(path: string): FileBuilder {
  createEmptyFile(path);
  const writer = new SqliteWriter(path);
  const opened = writer.open(BEGIN_BUILD);
  const openSettled = opened.catch(() => undefined);
  return {
    async append(writes) {
      await opened;
      await writer.commit([writes]);
    },
    async finish() {
      await opened;
      await writer.execute(USE_WAL);
      await writer.close();
    },
    async abort() {
      await openSettled;
      await writer.close();
    },
  };
}

/** Checkpoints the WAL, which frees its space. If the checkpoint would not fit, it only makes the WAL durable. */
function recover(path: string): void {
  if (walFileBytes(path) === 0) return;
  const mayFit = checkpointBytesOf(path) <= freeBytes(dirname(path));
  const hasCheckpointed = mayFit && tryCheckpoint(path);
  if (!hasCheckpointed) rewriteWal(path);
}

/** Returns false if the checkpoint runs out of space, for example because the file system needs some for metadata. */
function tryCheckpoint(path: string): boolean {
  try {
    connectWritable(path).close();
    return true;
  } catch (cause) {
    const error = openError(path, cause);
    if (isOutOfSpace(error)) return false;
    throw error;
  }
}

function checkpointBytesOf(path: string): number {
  const reader = readOnlyReader(path);
  try {
    return reader.sizes(sizeOf(path)).checkpointBytes;
  } finally {
    reader.close();
  }
}
