// The interface of the storage engine: sorted tables of byte strings that are changed by atomic commits. Commits become
// durable asynchronously, in order.

/**
 * The tables of a store: "key" has every version of every key, "lease" the leases, and "meta" named metadata values.
 */
export type Table = "key" | "lease" | "meta";

export const TABLES: readonly Table[] = ["key", "lease", "meta"];

export type Row = readonly [key: Uint8Array, value: Uint8Array];

/** The keys from `from` (included) to `to` (excluded). An omitted bound means no limit. */
export interface Bounds {
  readonly from?: Uint8Array;
  readonly to?: Uint8Array;
  /** Promises that no value is used after the next row was requested, so the engine may free it immediately. */
  readonly isTransient?: boolean;
}

/**
 * One change: inserts or replaces a row, or deletes it if `value` is undefined. Deleting a missing row does nothing.
 */
export interface Write {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * The preferred maximum size of a commit. An engine may write a commit twice, first to a journal and then to its final
 * place, so a larger commit would need more free disk space.
 */
export const COMMIT_BYTES = 4 * 1024 * 1024;

/**
 * The free disk space that a deletion may need until its commit is flushed. An engine rewrites the page that holds the
 * row, and sometimes a neighbouring page or a page of the index.
 */
export const DELETION_DISK_BYTES = 16 * 1024;

/** `getBatch` may leave out larger values, which are no faster to read together. */
export const BATCHED_VALUE_BYTES_MAX = 4096;

export interface EngineReader {
  get(table: Table, key: Uint8Array): Uint8Array | undefined;
  /**
   * An optional, faster way to read several rows. It may leave out any row, such as a large one, so use `get` for each
   * key whose result is undefined.
   */
  getBatch?(table: Table, keys: readonly Uint8Array[]): readonly (Uint8Array | undefined)[];
  /** The rows within `bounds` in the order of their keys. Finish or abandon the iteration before the next commit. */
  range(table: Table, bounds: Bounds): Iterable<Row>;
}

/** A fixed state of the engine, untouched by later commits. Holds resources until it is closed. */
export interface EngineView extends EngineReader {
  close(): void;
}

/** Thrown by the reads of a view that the engine has closed to free disk space. */
export class ViewAbortedError extends Error {}

/**
 * A storage engine. Keys have at most 64 bytes, so that every engine can hold them. Bytes passed to or returned by an
 * engine must not be modified.
 *
 * Durability: a commit is visible at once. A crash may lose the commits that were not flushed, newest first. What
 * remains is the state after some commit that is not older than `flushedCommits`.
 */
export interface Engine extends EngineReader {
  /** Applies `writes` in order, atomically. */
  commit(writes: readonly Write[]): void;
  /** How many commits were made since the engine was opened. */
  readonly commits: number;
  /** How many of those are durable. Never decreases; eventually reaches `commits` without further calls. */
  readonly flushedCommits: number;
  /**
   * Calls `listener` once, when `flushedCommits` next increases. It replaces a listener that is still waiting. If the
   * method is absent, callers find out by polling.
   */
  onNextFlush?(listener: () => void): void;
  /** Set `isAbortable` if a client or a peer determines how long the view stays open. See ViewAbortedError. */
  view(options?: { readonly isAbortable?: boolean }): EngineView;
}
