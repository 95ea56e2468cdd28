// The locks on all directories of a member: --wal-dir may be outside the data directory, even in another member's.
import { type DirectoryLock, lockDirectory, lockDirectoryForReading } from "../../db/adapters/index.ts";
import type { DataLayout } from "./bootstrap.ts";

type Directories = Pick<DataLayout, "member" | "wal">;

/** For a process that writes. Rejects with StorageError if another process uses one of the directories. */
export function lockData(layout: Directories): Promise<DirectoryLock> {
  return lockAll(layout, lockDirectory);
}

/** For a process that only reads, and must not change the directories. Rejects with StorageError if another process writes there. */
export function lockDataForReading(layout: Directories): Promise<DirectoryLock> {
  return lockAll(layout, lockDirectoryForReading);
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
