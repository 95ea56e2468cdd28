// Locks both the data directory and the WAL directory of a member. --wal-dir may be outside the data directory, or even
// inside that of another member.
import { setTimeout as delay } from "node:timers/promises";
import { type DirectoryLock, lockDirectory, lockDirectoryForReading } from "../../db/adapters/files/index.ts";
import type { DataLayout } from "./layout.ts";

type Directories = Pick<DataLayout, "member" | "wal">;

const POLL_MS = 20;

/** Locks the directories for writing. Rejects with StorageError if another process uses one of them. */
export function lockData(layout: Directories): Promise<DirectoryLock> {
  return lockAll(layout, lockDirectory);
}

/**
 * Locks the directories for reading, without modifying them. Rejects with StorageError if another process has locked
 * them for writing.
 */
export function lockDataForReading(layout: Directories): Promise<DirectoryLock> {
  return lockAll(layout, lockDirectoryForReading);
}

/**
 * Waits until no process writes to the directories, but at most `waitMs`. Never rejects: `lockData` reports what is
 * wrong.
 */
export async function awaitUnlocked(layout: Directories, { waitMs }: { readonly waitMs: number }): Promise<void> {
  for (const endMs = performance.now() + waitMs; performance.now() < endMs; await delay(POLL_MS)) {
    const lock = await lockDataForReading(layout).catch(() => undefined);
    if (lock !== undefined) return lock.release();
  }
}

async function lockAll(
  { member, wal }: Directories,
  lock: (directory: string) => Promise<DirectoryLock>,
): Promise<DirectoryLock> {
  const locks: DirectoryLock[] = [];
  const release = (): void => {
    for (const each of locks.reverse()) each.release();
  };
  try {
    for (const directory of new Set([member, wal])) locks.push(await lock(directory));
  } catch (error) {
    release();
    throw error;
  }
  return { release };
}
