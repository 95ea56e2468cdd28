// Deferred work on the store, in bounded chunks: commits to the engine, compaction, and catching up unsynced watchers.
//
// Problem: handing a commit to the storage engine blocks one turn (iteration) of the event loop. A commit of a million
// rows would delay heartbeats long enough to cause an election.
//
// Idea: write most rows ahead, in chunks, and complete the commit with the row that holds the store's revision. Rows
// above that revision don't count: after a crash recovery deletes them, and applies the log again. With the default
// limits, a deletion of 15,000 keys at revision 8 is committed like this:
//
//   turns 1 to 5   1,000 rows of revision 8 each; the engine still says "revision 7"
//   turn 6         the last 10,000 rows, "revision 8" and the applied index

import type { LogIndex } from "../../raft/index.ts";
import { BATCH_CHUNKS, type WatchableStore } from "../mvcc/index.ts";
import { DeletionBudget } from "./deletion-budget.ts";
import type { ReplicaObserver } from "./observer.ts";
import type { ReplicaLimits } from "./options.ts";
import { ScanBudget } from "./scan-budget.ts";

/**
 * A commit is due when the store has grown by this share of `unflushedBytesMax`. The share is small, because rows stay
 * in memory until they are durable, and exist twice while they are being written.
 */
const COMMIT_SHARE = 1 / 8;
/**
 * Beyond this many pending rows, a running command writes rows ahead. A million rows would take 600 MB of heap, and
 * lengthen GC pauses.
 */
const LONG_COMMAND_ROWS = 20_000;
/** While more commits than this wait for the disk, a command writes no rows ahead. */
const COMMITS_WAITING_MAX = 8;
/** A chunk of a scan is exempt from the ScanBudget if it finds or deletes at least this share of its size. */
const PRODUCTIVE_SHARE = 1 / 10;
/** The most scan work that a put causes: finding and deleting its record, and then its tombstone. */
const SCAN_STEPS_PER_PUT = 4;

type MaintenanceLimits = Pick<
  ReplicaLimits,
  "unflushedBytesMax" | "commitRows" | "commitIntervalMs" | "compactedRecords" | "syncedEvents"
> &
  Partial<Pick<ReplicaLimits, "commitBytes" | "compactionBatchChunks">>;

export class Maintenance {
  readonly deletionBudget = new DeletionBudget();
  private readonly observer: ReplicaObserver;
  private readonly watchable: WatchableStore;
  private readonly limits: MaintenanceLimits;
  private lastCommitAt: number;
  /** The store's size at the last commit. */
  private committedBytes: number;
  private isCommitDue = false;
  /** While a large commit is written ahead in chunks: the number of rows that may remain after the latest chunk. */
  private remainingRows = Number.POSITIVE_INFINITY;
  private areWatchersBehind = false;
  private readonly scanBudget: ScanBudget;
  private readonly isShortOfSpace: () => boolean;
  private readonly isNearlyFull: () => boolean;
  /** Scans ignore the budget until the compaction at this revision has finished. */
  private expeditedRevision = -1;
  /** Whether the last `work` included a chunk of a scan that found little to delete. */
  private mustChargeBudget = false;
  /** Whether a compaction scan has finished since the last commit. */
  private hasUncommittedScan = false;
  /** The value of the store's put counter up to which the running scan has done its share of work. */
  private matchedPuts = 0;
  private dueListener: () => void = () => undefined;

  /** Compaction scans run at full speed while `isShortOfSpace`, and also free space earlier while `isNearlyFull`. */
  constructor(
    watchable: WatchableStore,
    limits: MaintenanceLimits,
    now: number,
    isShortOfSpace = () => false,
    isNearlyFull = () => false,
    observer: ReplicaObserver = {},
  ) {
    this.observer = observer;
    this.scanBudget = new ScanBudget(now);
    this.isShortOfSpace = isShortOfSpace;
    this.isNearlyFull = isNearlyFull;
    this.watchable = watchable;
    this.limits = limits;
    this.lastCommitAt = now;
    this.committedBytes = watchable.store.sizeBytes;
    watchable.onBehind(() => {
      if (this.areWatchersBehind) return;
      this.areWatchersBehind = true;
      this.dueListener();
    });
    // An interrupted scan restarts at the first key, so a member that only runs briefly might never finish it.
    this.expediteCompaction();
  }

  /**
   * Sets a listener for work that becomes due outside the replica's events. That happens when a client drains its watch
   * stream, so that the stream's watchers can catch up, and when a paused scan has disk space again.
   */
  onDue(listener: () => void): void {
    this.dueListener = listener;
  }

  /** Calls the `onDue` listener when the store next flushes a commit, so that the host runs a turn. */
  wakeAfterFlush(): void {
    this.watchable.store.onNextFlush(this.dueListener);
  }

  /**
   * Reports the free disk space. After the first report, scans need regular reports to continue. See DeletionBudget.
   */
  setFreeBytes(freeBytes: number): void {
    const wasExhausted = this.deletionBudget.isExhausted;
    this.deletionBudget.renew(freeBytes, this.watchable.store.unflushedCommits);
    if (wasExhausted && this.isScanDue) this.dueListener();
  }

  get isDue(): boolean {
    return this.mustCommit || this.areWatchersBehind || this.isScanDue;
  }

  private get isScanDue(): boolean {
    if (this.watchable.store.compaction !== "running" || this.deletionBudget.isExhausted) return false;
    return !this.scanBudget.isExhausted || this.isCompactionUrgent;
  }

  /** Whether space is short, or a caller is waiting for the compaction. */
  get isCompactionUrgent(): boolean {
    return this.isExpedited || this.isShortOfSpace();
  }

  /**
   * Returns whether the next entry must wait for another chunk of the scan. Call it before each entry. A turn runs only
   * one chunk, but can apply thousands of batched puts, so without this backpressure the scan would fall behind.
   */
  holdsEntries(): boolean {
    const { puts } = this.watchable.store.operations;
    if (!this.isScanDue) this.matchedPuts = puts;
    return puts - this.matchedPuts > this.limits.compactedRecords;
  }

  /** Suspends `holdsEntries` until the next chunk of the scan, for callers that apply entries without calling `work`. */
  releaseEntries(): void {
    this.matchedPuts = Number.POSITIVE_INFINITY;
  }

  private get isExpedited(): boolean {
    return this.watchable.store.finishedCompactRevision < this.expeditedRevision;
  }

  /** Runs scans at full speed until the current compaction revision is finished, and commits their deletions. */
  expediteCompaction(): void {
    this.expeditedRevision = this.watchable.store.compactRevision;
  }

  /** Reports the duration of the last `work`, in ms. */
  worked(ms: number): void {
    if (this.mustChargeBudget) this.scanBudget.spend(ms);
    this.mustChargeBudget = false;
  }

  private get mustCommit(): boolean {
    const { pendingWrites, sizeBytes } = this.watchable.store;
    const isBatchFull =
      pendingWrites >= this.limits.commitRows ||
      sizeBytes - this.committedBytes >= COMMIT_SHARE * this.limits.unflushedBytesMax;
    return this.isCommitDue || isBatchFull || this.deletionBudget.needsCommit;
  }

  /** Makes a commit due if there are changes and `commitIntervalMs` has passed, and resumes a paused scan. */
  tick(now: number, appliedIndex: LogIndex): void {
    const hasIntervalPassed = now - this.lastCommitAt >= this.limits.commitIntervalMs;
    const hasChanges = appliedIndex > this.watchable.store.appliedIndex || this.hasUncommittedScan;
    if (hasIntervalPassed && hasChanges) this.isCommitDue = true;
    this.scanBudget.refill(now);
  }

  /** Makes a commit due, even if nothing is uncommitted. */
  commitSoon(): void {
    this.isCommitDue = true;
  }

  commit(now: number, appliedIndex: LogIndex): void {
    this.isCommitDue = false;
    this.hasUncommittedScan = false;
    this.lastCommitAt = now;
    this.remainingRows = Number.POSITIVE_INFINITY;
    const { store } = this.watchable;
    const unflushedBefore = store.unflushedCommits;
    store.commit(appliedIndex, this.limits.commitBytes);
    if (store.unflushedCommits > unflushedBefore + 1) this.observer.limitReached?.("commit size");
    this.deletionBudget.recordCommit(store.unflushedCommits);
    this.committedBytes = store.sizeBytes;
  }

  /**
   * Frees memory between two steps of a long command, by writing some of its rows ahead. Returns true if the command
   * must skip this turn, either because rows were written, or because memory is short and the disk has to catch up.
   */
  freeMemory({ isShortOfMemory }: { readonly isShortOfMemory: boolean }): boolean {
    const { store } = this.watchable;
    const rowsMax = isShortOfMemory ? this.chunkRows : LONG_COMMAND_ROWS;
    if (store.phase !== "applying" || store.pendingWrites < rowsMax) return false;
    if (store.unflushedCommits > COMMITS_WAITING_MAX) return isShortOfMemory;
    return store.commitAhead(this.chunkRows, this.limits.commitBytes);
  }

  /** The number of rows that are written ahead in one turn. */
  private get chunkRows(): number {
    return Math.ceil(this.limits.commitRows / 5);
  }

  /** Does one chunk of work, and reports whether watchers were served and whether a compaction scan finished. */
  work(now: number, appliedIndex: LogIndex): { readonly synced: boolean; readonly compacted: boolean } {
    let wroteAhead = false;
    if (this.mustCommit) {
      wroteAhead = this.commitAhead();
      if (!wroteAhead) this.commit(now, appliedIndex);
    }
    const synced = this.areWatchersBehind;
    if (synced) {
      const isDone = this.watchable.syncWatchers(this.limits.syncedEvents);
      this.areWatchersBehind = !isDone;
    }
    // The scan pauses during a large commit. Its deletions cannot be written ahead, so they would enlarge the final
    // chunk.
    if (wroteAhead || !this.isScanDue) return { synced, compacted: false };
    return { synced, compacted: this.continueScan() };
  }

  /** Does one chunk of the compaction scan. Returns true if that was its last chunk. */
  private continueScan(): boolean {
    const { store } = this.watchable;
    const finishedBefore = store.finishedCompactRevision;
    const wasExpedited = this.isExpedited;
    const deletedBefore = store.operations.compacted;
    const queuedBefore = store.queuedDeletions;
    const chunkSize = Math.min(this.limits.compactedRecords, this.deletionBudget.remaining);
    const batchChunks = this.limits.compactionBatchChunks ?? BATCH_CHUNKS.normal;
    store.continueCompaction(chunkSize, { isNearlyFull: this.isNearlyFull(), batchChunks });
    const deleted = store.operations.compacted - deletedBefore;
    const queued = store.queuedDeletions - queuedBefore;
    this.deletionBudget.spend(deleted);
    this.matchedPuts = Math.min(store.operations.puts, this.matchedPuts + chunkSize / SCAN_STEPS_PER_PUT);
    this.mustChargeBudget = Math.max(deleted, queued) < PRODUCTIVE_SHARE * chunkSize;
    if (this.deletionBudget.isExhausted) this.observer.limitReached?.("deletion budget");
    if (store.finishedCompactRevision === finishedBefore) {
      if (deleted > 0 && store.queuedDeletions === 0) this.observer.limitReached?.("compaction batch");
      return false;
    }
    this.hasUncommittedScan = true;
    if (wasExpedited) this.commitSoon();
    return true;
  }

  /** Writes one chunk of a large commit ahead. Returns false if the remaining rows should be committed now. */
  private commitAhead(): boolean {
    const { store } = this.watchable;
    const { pendingWrites } = store;
    // The most rows to write in one turn, either ahead or in the final commit.
    const rowsMax = 2 * this.limits.commitRows;
    if (pendingWrites <= rowsMax) return false;
    this.isCommitDue = true; // stays due until it is complete, however few rows remain
    // Each turn writes one chunk plus the rows that arrived since the last turn. Otherwise a member under load would
    // never complete the commit.
    this.remainingRows = Math.min(this.remainingRows, pendingWrites) - this.chunkRows;
    const excessRows = pendingWrites - this.remainingRows;
    return store.commitAhead(Math.min(excessRows, rowsMax), this.limits.commitBytes);
  }
}
