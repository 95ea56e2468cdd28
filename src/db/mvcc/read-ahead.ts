// Reads the records of a range in batches. On SQLite, a call to the engine costs more than reading one small row.
import { type Revision, revisionKey } from "./revision.ts";
import type { WriteBuffer } from "./storage/write-buffer.ts";

/** A smaller batch is slower than separate reads. */
const BATCH_RECORDS_MIN = 4;

export class ReadAhead {
  private readonly buffer: WriteBuffer;
  private readonly upcoming: () => readonly Revision[];
  private batch: readonly Revision[] = [];
  private records: readonly (Uint8Array | undefined)[] = [];

  /** `upcoming` returns the revisions that will be read next, starting with the one that is being read. */
  constructor(buffer: WriteBuffer, upcoming: () => readonly Revision[]) {
    this.buffer = buffer;
    this.upcoming = upcoming;
  }

  /** Returns the record of one of the objects from `upcoming`, or undefined if the caller must read it separately. */
  get(revision: Revision): Uint8Array | undefined {
    const index = this.batch.indexOf(revision);
    if (index >= 0) return this.records[index];
    this.batch = this.upcoming();
    const isWorthwhile = this.batch.length >= BATCH_RECORDS_MIN;
    this.records = isWorthwhile ? this.buffer.getCommittedRecords(this.batch.map((each) => revisionKey(each))) : [];
    return this.records[this.batch.indexOf(revision)];
  }
}
