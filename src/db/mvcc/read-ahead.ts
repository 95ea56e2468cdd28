// Reads the records of a range in batches. On SQLite, a call to the engine costs more than reading one small row.
import type { Version } from "./key-history.ts";
import { revisionKey } from "./revision.ts";
import { BATCHED_VALUE_BYTES_MAX } from "./storage/engine.ts";
import type { WriteBuffer } from "./storage/write-buffer.ts";

/** A smaller batch is slower than separate reads. */
const BATCH_RECORDS_MIN = 4;

export class ReadAhead {
  private readonly buffer: WriteBuffer;
  private readonly upcoming: () => readonly Version[];
  private batch: readonly Version[] = [];
  private records: readonly (Uint8Array | undefined)[] = [];

  /** `upcoming` returns the versions that will be read next, starting with the one that is being read. */
  constructor(buffer: WriteBuffer, upcoming: () => readonly Version[]) {
    this.buffer = buffer;
    this.upcoming = upcoming;
  }

  /** Returns the record of one of the objects from `upcoming`, or undefined if the caller must read it separately. */
  get(version: Version): Uint8Array | undefined {
    if (!mayBeBatched(version)) return undefined;
    const index = this.batch.indexOf(version);
    if (index >= 0) return this.records[index];
    this.batch = this.upcoming().filter(mayBeBatched);
    const isWorthwhile = this.batch.length >= BATCH_RECORDS_MIN;
    this.records = isWorthwhile ? this.buffer.getCommittedRecords(this.batch.map((each) => revisionKey(each))) : [];
    return this.records[this.batch.indexOf(version)];
  }
}

/** The engine would look a larger record up only to leave it out. */
function mayBeBatched({ recordBytes }: Version): boolean {
  return recordBytes <= BATCHED_VALUE_BYTES_MAX;
}
