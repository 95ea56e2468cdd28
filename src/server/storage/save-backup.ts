// Saves a backup on a member's own volume, without blocking the event loop or taking the space that the member needs.
import { createHash } from "node:crypto";
import { rm } from "node:fs/promises";
import path from "node:path";
import { replaceFile, temporaryFileOf } from "../../db/adapters/index.ts";
import { type Backup, TRANSFER_RESERVE_BYTES } from "../../db/mvcc/index.ts";
import { requireFreeBytes } from "../../platform/files/index.ts";

/** The pages of a backup are collected into writes of this size. The event loop runs during each write. */
const WRITE_BYTES = 256 * 1024;

/**
 * Writes a backup and its checksum, atomically and durably. Rejects with ENOSPC if the member would have too little
 * free space afterwards, and with other system errors. A failure leaves no partial file.
 */
export async function saveBackup(file: string, { totalBytes, chunks }: Backup): Promise<void> {
  const removePartialFile = (): Promise<void> => rm(temporaryFileOf(file), { force: true });
  try {
    await removePartialFile(); // of a killed process
    requireFreeBytes(path.dirname(file), totalBytes + TRANSFER_RESERVE_BYTES);
    await replaceFile(file, withChecksum(chunks));
  } catch (error) {
    chunks.next(); // a generator releases its view of the store only if it has started
    chunks.return();
    await removePartialFile();
    throw error;
  }
}

function* withChecksum(chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  const hash = createHash("sha256");
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  for (const chunk of chunks) {
    hash.update(chunk);
    pending.push(chunk);
    pendingBytes += chunk.length;
    if (pendingBytes < WRITE_BYTES) continue;
    yield Buffer.concat(pending);
    pending = [];
    pendingBytes = 0;
  }
  yield Buffer.concat([...pending, hash.digest()]);
}
