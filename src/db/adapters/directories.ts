// Directories whose names are durable: a file is only there for certain when the directory that names it was synced.
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, statfsSync } from "node:fs";
import { open } from "node:fs/promises";
import path from "node:path";

/** Only the owner may look at data. */
const DIRECTORY_MODE = 0o700;

/** Makes a directory and those above it, durably; does nothing if it is there. Throws what the system says. */
export function makeDirectory(directory: string): void {
  // Step by step: Node's own recursion never ends where the system denies a directory by saying that there is none (/proc).
  const missing: string[] = [];
  for (let above = directory; !existsSync(above); above = path.dirname(above)) missing.unshift(above);
  for (const each of missing) {
    mkdirSync(each, { mode: DIRECTORY_MODE });
    syncNow(path.dirname(each));
  }
}

/** With less room than that a transaction of the storage engine may not fit. */
const FULL_BYTES = 4 * 1024 * 1024;

/** Says how many bytes are free if the file system of `directory` is full. One without a limit, such as ramfs, counts no blocks at all. */
export function fullnessOf(directory: string): string | undefined {
  const { blocks, bavail, bsize } = statfsSync(directory);
  const room = bavail * bsize;
  return blocks > 0 && room < FULL_BYTES ? `the file system is full (${room} bytes are free)` : undefined;
}

/** Syncs a directory, or a file, and blocks until it is done: for the start of a process. */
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
    await handle.sync();
  } finally {
    await handle.close();
  }
}
