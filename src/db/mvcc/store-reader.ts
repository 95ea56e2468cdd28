// Read-only views of a store. Code above the replica gets only these, so that every change goes through the log.
import type { Store } from "./store.ts";
import type { WatchableStore } from "./watch/watchable-store.ts";

/** The methods and properties of Store that change no key, lease or revision, and commit nothing. */
export type StoreReader = Readonly<
  Pick<
    Store,
    | "phase"
    | "compaction"
    | "revision"
    | "compactRevision"
    | "finishedCompactRevision"
    | "isCompactable"
    | "range"
    | "ranging"
    | "openRange"
    | "readTxn"
    | "countKeys"
    | "lease"
    | "leases"
    | "leaseIds"
    | "leaseCount"
    | "ordinaryLeases"
    | "leasedKeys"
    | "leaseKeyCount"
    | "leaseKeyFrom"
    | "iterateLeaseKeys"
    | "hashKv"
    | "hashing"
    | "liveKeys"
    | "sizeBytes"
    | "memoryBytes"
    | "operations"
    | "pendingWrites"
    | "unflushedBytes"
    | "flushedCommits"
    | "unflushedCommits"
    | "durableAppliedIndex"
  >
>;

/** A read-only view of a WatchableStore, which can also open watch streams. */
export interface WatchableReader extends Pick<WatchableStore, "openStream" | "metrics"> {
  /** The current store. Installing a snapshot from the leader replaces this object. */
  readonly store: StoreReader;
}
