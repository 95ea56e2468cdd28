// Hashes of the store at certain indexes of the log. Members compare them to find out whether their data differs.
//
// Problem: equal logs make equal stores, but no two members apply an entry at the same moment, so their current hashes
// can't be compared.
//
// Idea: each member records its hash at every 100th index. Members that are less than 10,000 entries apart have some of
// these in common. On an idle cluster, they also have the last index in common.

import type { LogIndex } from "../../raft/index.ts";
import type { DeferredHash, Store } from "../mvcc/index.ts";

const EVERY_ENTRIES = 100;
const HASHES_MAX = 100;

export interface StateHash {
  readonly index: LogIndex;
  /** See Store.hash. */
  readonly hash: number;
}

export class StateHashes {
  private readonly recorded: StateHash[] = [];
  /** Requested hashes, oldest first. `deferred.hash` is undefined while the hash waits for a running compaction. */
  private readonly waiting: { readonly index: LogIndex; readonly deferred: DeferredHash }[] = [];

  /** Records the store's hash if `index` is a multiple of EVERY_ENTRIES. Call it after each applied entry. */
  applied(index: LogIndex, store: Store): void {
    if (index % EVERY_ENTRIES !== 0) return;
    this.recordCompleted();
    // If a long compaction has filled the queue, this index is skipped.
    if (this.waiting.length < HASHES_MAX) this.waiting.push({ index, deferred: store.deferHash() });
  }

  /** Returns the recorded hashes, followed by the current hash unless a command or a compaction is in progress. */
  list(index: LogIndex, store: Store): readonly StateHash[] {
    this.recordCompleted();
    if (store.compaction !== "done" || store.phase === "applying") return [...this.recorded];
    return [...this.recorded, { index, hash: store.hash() }];
  }

  /** Discards all hashes. Call it when a snapshot replaces the store. */
  clear(): void {
    this.recorded.length = 0;
    this.waiting.length = 0;
  }

  private recordCompleted(): void {
    while (this.waiting[0] !== undefined) {
      const { index, deferred } = this.waiting[0];
      if (deferred.hash === undefined) return;
      this.waiting.shift();
      this.recorded.push({ index, hash: deferred.hash });
      if (this.recorded.length > HASHES_MAX) this.recorded.shift();
    }
  }
}
