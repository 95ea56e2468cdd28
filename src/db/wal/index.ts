// A member's write-ahead log: hard state, entries and snapshots. It returns disk operations for the caller to perform.
// docs/internals/storage-format.md describes the format.
export type { DiskOperation, DiskReader, ReadOperation } from "./disk.ts";
export { CorruptionError, ForeignLogError, IncompatibleError, RECOVERY_ADVICE, StorageError } from "./errors.ts";
export type { Identity } from "./file-header.ts";
export { isLogFile, isTemporaryLogFile } from "./file-names.ts";
export { LogReader } from "./log-reader.ts";
export type { Recovered } from "./recovery.ts";
export { type Batch, DEFAULT_SEGMENT_BYTES, type OpenedWal, Wal, type WalOptions, type Work } from "./wal.ts";
