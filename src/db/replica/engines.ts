// The port to a member's storage engines, by name: the one in use, and a second one while a snapshot arrives.
import type { Engine } from "../mvcc/index.ts";

/**
 * The engines of one data directory. Synchronous. The replica chooses the names: lower-case letters, digits and "-", at
 * most 40 characters. Throws StorageError (src/db/wal) if the disk fails.
 */
export interface Engines {
  /** The names of all engines, in any order, including those that a crash left incomplete. */
  list(): readonly string[];
  /**
   * Opens an engine, or creates an empty one. Each name is open at most once. The name is durable before any commit to
   * it.
   */
  open(name: string): Engine;
  /** Closes and deletes an engine. Open views of it stay readable until they are closed. */
  remove(name: string): void;
  /** The free bytes of the engines' file system. If the method is absent, space is unlimited. */
  freeBytes?(): number;
}
