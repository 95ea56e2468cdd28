// Limits the deletions of a compaction to what fits on the disk.
//
// A compaction deletes rows from all over the store's file, and every changed page is first written to free space, so
// 5,000 deletions can need 80 MiB. That space normally becomes free again when the commit is flushed, but an open
// backup keeps it in use. Each measurement of the disk therefore permits only a limited number of deletions. If the
// space does not come back, the compaction pauses until the backup ends.
import { COMPACTION_FLOOR_BYTES, DELETION_DISK_BYTES } from "../mvcc/index.ts";

/** The share of the remaining space for deletions. The rest is for concurrent writes. */
const FREE_SHARE = 1 / 2;

export class DeletionBudget {
  /** The number of rows that may be deleted before the next measurement. Unlimited if the disk is never measured. */
  remaining = Number.POSITIVE_INFINITY;
  /** Set by the host while the last measurement is outdated. The next `renew` clears it. */
  isSuspended = false;
  /** The free space that deletions never use. */
  floorBytes = COMPACTION_FLOOR_BYTES;
  /** During a measurement in the background: the number of deletions that it may miss. */
  private missed: number | undefined;
  private uncommitted = 0;
  /** The number of deletions in each commit that may not be flushed yet, newest first. */
  private committed: number[] = [];

  get isExhausted(): boolean {
    return this.remaining <= 0 || this.isSuspended;
  }

  /** Whether deletions must be committed, so that a later measurement can renew the budget. */
  get needsCommit(): boolean {
    return this.remaining <= 0 && this.uncommitted > 0;
  }

  /** Reports the start of a measurement whose result arrives later, when more commits may have been flushed. */
  beginMeasurement(unflushedCommits: number): void {
    this.missed = this.unflushedDeletions(unflushedCommits);
  }

  /** Renews the budget after a measurement, which may not include the store's `unflushedCommits` yet. */
  renew(freeBytes: number, unflushedCommits: number): void {
    const unmeasured = this.missed ?? this.unflushedDeletions(unflushedCommits);
    this.missed = undefined;
    this.isSuspended = false;
    this.remaining = Math.floor((FREE_SHARE * (freeBytes - this.floorBytes)) / DELETION_DISK_BYTES) - unmeasured;
  }

  spend(deletions: number): void {
    this.remaining -= deletions;
    this.uncommitted += deletions;
    if (this.missed !== undefined) this.missed += deletions;
  }

  /** Records a commit of the store. `unflushedCommits` includes that commit. */
  recordCommit(unflushedCommits: number): void {
    this.committed = [this.uncommitted, ...this.committed].slice(0, unflushedCommits);
    this.uncommitted = 0;
  }

  private unflushedDeletions(unflushedCommits: number): number {
    return this.committed.slice(0, unflushedCommits).reduce((sum, count) => sum + count, this.uncommitted);
  }
}
