// State hashes that are taken while a compaction scan is unfinished.
//
// Problem: the state hash is derived from the sum of all row checksums, so it is comparable between members only when
// the compacted rows are gone. Under continuous compaction, there is no such moment.
//
// Idea: take the sum anyway, and subtract those rows as later scans delete them. Key "a" is put at revisions 2, 4 and
// 7, and a hash is taken while the compaction revision is 5. If the next scan compacts at 8, it deletes a@2 and a@4.
// Only a@2 is subtracted, because a compaction at 5 keeps a@4. The result equals the hash of a member that had
// finished the compaction at 5 in time.
import { crc32c } from "../../base/index.ts";
import { bytesOf } from "./bytes.ts";
import type { Dropped } from "./key-history.ts";

/** The state hash of one moment, which may become available only later. */
export interface DeferredHash {
  /** The store's revision at that moment. */
  readonly revision: number;
  /** Undefined until the compactions that were scheduled at that moment have finished. */
  readonly hash: number | undefined;
}

/** The implementation of DeferredHash. The compaction scan updates and completes it. */
export class PendingHash implements DeferredHash {
  readonly revision: number;
  readonly compactRevision: number;
  hash: number | undefined;
  private checksum: number;

  constructor({ revision, compactRevision }: Pick<PendingHash, "revision" | "compactRevision">, checksum: number) {
    this.revision = revision;
    this.compactRevision = compactRevision;
    this.checksum = checksum;
  }

  /** Accounts for a row that a scan has deleted. */
  rowDeleted({ obsoleteAt }: Dropped, rowChecksum: number): void {
    // The sum is kept modulo 2^32.
    if (obsoleteAt <= this.compactRevision) this.checksum = (this.checksum - rowChecksum) >>> 0;
  }

  /** Sets and returns `hash`. Members of all releases compare this value, so the formula must not change. */
  complete(): number {
    this.hash = crc32c(bytesOf(`${this.revision} ${this.compactRevision} ${this.checksum}`));
    return this.hash;
  }
}
