// Durable directories. A file's name survives a crash only after its directory has been synced.
import { closeSync, existsSync, fsync, fsyncSync, mkdirSync, openSync, statSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { freeBytes, inheritOwner, inheritOwnerSync } from "../../platform/files/index.ts";
import { COMMIT_BYTES } from "../mvcc/index.ts";

export { freeBytes };

/** Only the owner may read the data. */
const DIRECTORY_MODE = 0o700;

/** Creates a directory and its parents durably, unless it exists. Throws system errors. */
export function makeDirectory(directory: string): void {
  // Not `recursive`: that loops forever where mkdir fails with ENOENT although the parent exists, as in /proc.
  const missing: string[] = [];
  for (let ancestor = directory; !existsSync(ancestor); ancestor = path.dirname(ancestor)) missing.unshift(ancestor);
  for (const each of missing) {
    try {
      mkdirSync(each, { mode: DIRECTORY_MODE });
    } catch (error) {
      if (!existsSync(each)) throw error; // otherwise another process created it first
    }
    inheritOwnerSync(each);
    syncNow(path.dirname(each));
  }
}

/** A message with the free bytes if the file system of `directory` may be too full for a commit. */
export function diskFullMessage(directory: string): string | undefined {
  const availableBytes = freeBytes(directory);
  return availableBytes < COMMIT_BYTES ? `the file system is full (${availableBytes} bytes are free)` : undefined;
}

/** Returns the size of a file in bytes, or 0 if it is missing. */
export function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

/** Syncs a directory, or a file, synchronously. Meant for start-up. */
export function syncNow(file: string): void {
  const descriptor = openSync(file, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Syncs a directory, or a file. */
export async function sync(file: string): Promise<void> {
  const handle = await open(file, "r");
  try {
    await promisify(fsync)(handle.fd); // Yarn's file handles have no `sync`
  } finally {
    await handle.close();
  }
}

/** The name under which `replaceFile` writes a file until it is complete. */
export function temporaryFileOf(file: string): string {
  return `${file}.new`;
}

/** Replaces a file atomically and durably. Only its owner can read it. Rejects with system errors. */
export async function replaceFile(file: string, content: string | Iterable<Uint8Array>): Promise<void> {
  const temporary = temporaryFileOf(file);
  const handle = await open(temporary, "w", 0o600);
  try {
    await inheritOwner(temporary);
    for (const chunk of typeof content === "string" ? [content] : content) await handle.writeFile(chunk);
    await promisify(fsync)(handle.fd);
  } finally {
    await handle.close();
  }
  await rename(temporary, file);
  await sync(path.dirname(file));
}
