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
  private uncommitted = 0;
  /** The number of deletions in each commit that may not be flushed yet, newest first. */
  private committed: number[] = [];

  get isExhausted(): boolean {
    return this.remaining <= 0;
  }

  /** Whether deletions must be committed, so that a later measurement can renew the budget. */
  get needsCommit(): boolean {
    return this.isExhausted && this.uncommitted > 0;
  }

  /** Renews the budget after a measurement, which may not include the store's `unflushedCommits` yet. */
  renew(freeBytes: number, unflushedCommits: number): void {
    const unmeasured = this.committed.slice(0, unflushedCommits).reduce((sum, count) => sum + count, this.uncommitted);
    this.remaining = Math.floor((FREE_SHARE * (freeBytes - COMPACTION_FLOOR_BYTES)) / DELETION_DISK_BYTES) - unmeasured;
  }

  spend(deletions: number): void {
    this.remaining -= deletions;
    this.uncommitted += deletions;
  }

  /** Records a commit of the store. `unflushedCommits` includes that commit. */
  recordCommit(unflushedCommits: number): void {
    this.committed = [this.uncommitted, ...this.committed].slice(0, unflushedCommits);
    this.uncommitted = 0;
  }
}
