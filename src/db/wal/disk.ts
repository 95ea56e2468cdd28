// The log's interface to the disk: operations on one directory, as data, and the reads that recovery needs.

/**
 * One operation on the directory. The caller executes a list in order, and stops at the first failure. A file's bytes
 * are durable only after `sync`, and its name only after `sync-directory`.
 */
export type DiskOperation =
  /** Creates a file of `length` zero bytes, replacing any file of that name. */
  | { readonly type: "create"; readonly name: string; readonly length: number }
  /** Writes bytes into an existing file, which grows if they reach beyond its end. */
  | { readonly type: "write"; readonly name: string; readonly at: number; readonly bytes: Uint8Array }
  | { readonly type: "sync"; readonly name: string }
  /** Renames a file, replacing any file of the new name. */
  | { readonly type: "rename"; readonly from: string; readonly to: string }
  | { readonly type: "remove"; readonly name: string }
  | { readonly type: "sync-directory" }
  | ReadOperation;

/** Fills `into` from a file, as far as the file reaches. A failure is not fatal: the caller sets `error` instead. */
export interface ReadOperation {
  readonly type: "read";
  readonly name: string;
  readonly at: number;
  readonly into: Uint8Array;
  error?: string;
}

/** Synchronous reads for recovery. Both throw StorageError when the disk fails. */
export interface DiskReader {
  /** The names of all files in the directory. */
  list(): readonly string[];
  /** The whole file, in a buffer that the caller owns; undefined if it doesn't exist. */
  read(name: string): Uint8Array | undefined;
}
