// The interface to a member's storage engines. An engine is a named on-disk database that holds one store. A member
// normally has one engine, and a second one while it receives a snapshot.
import { isSystemError, type Steps } from "../../base/index.ts";
import type { Engine } from "../mvcc/index.ts";

/**
 * The engines of one data directory. All methods are synchronous. The replica chooses the names: lower-case letters,
 * digits and "-", at most 40 characters. Throws StorageError (src/db/wal) if the disk fails.
 */
export interface Engines {
  /** The names of all engines, in any order, including those that a crash left incomplete. */
  list(): readonly string[];
  /** Whether a listed engine still has its database file. If the method is absent, it always has. */
  hasDatabase?(name: string): boolean;
  /** Deletes the unfinished copies of a closed engine, and the engine itself if it is a partly received snapshot. */
  removeUnfinished?(name: string): void;
  /** Prepares the disk's cache for reading all rows of a closed engine. It does nothing if the engine does not exist. */
  prefetching?(name: string): Steps<void>;
  /** Reports that an open engine is intact, so that older copies of its file can be deleted. */
  markVerified?(name: string): void;
  /**
   * Opens an engine, or creates an empty one. An engine must not be opened twice. A new engine's existence is durable
   * before its first commit is.
   */
  open(name: string): Engine;
  /** Closes and deletes an engine. Open views of it stay readable until they are closed. */
  remove(name: string): void;
  /** The free bytes of the engines' file system. If the method is absent, space is unlimited. */
  freeBytes?(): number;
  /** The disk space that a new engine allocates in advance for its commits. The default is 0. */
  readonly preallocatedBytes?: number;
}

/**
 * Returns the free bytes on the disk, or Infinity if space is unlimited or the query fails. A failure, such as a deleted
 * directory, can be ignored here because the member's next write reports it.
 */
export function knownFreeBytes(engines: Pick<Engines, "freeBytes">): number {
  try {
    return engines.freeBytes?.() ?? Number.POSITIVE_INFINITY;
  } catch (error) {
    if (isSystemError(error)) return Number.POSITIVE_INFINITY;
    throw error;
  }
}
