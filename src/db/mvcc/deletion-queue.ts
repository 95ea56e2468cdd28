// The records that a compaction scan has removed from the index, but has not deleted yet.
//
// The scan finds records in key order, but the engine stores them in revision order. Deleting them as they are found
// would rewrite one page of the file for each record. This queue reorders them with a merge sort: each chunk of the scan
// becomes a sorted run, so no step has to sort all records. A record takes 24 bytes here, and took 32 in the index.
import { Heap } from "../../base/index.ts";
import type { Dropped } from "./key-history.ts";

/** A record is packed into three numbers: `main`, `sub`, and `obsoleteAt`, which is negated for a tombstone. */
const WIDTH = 3;

interface Run {
  readonly numbers: Float64Array;
  /** The oldest remaining record, and its position in `numbers`. */
  first: Dropped;
  offset: number;
}

/**
 * Returns records in revision order. Correctness depends on this order too: if a tombstone were deleted before the puts
 * of its key, a store that is reopened or sent to a follower in between would resurrect the key.
 */
export class DeletionQueue {
  /** The number of records in the queue. */
  size = 0;
  private readonly runs = new Heap<Run>((one, other) => compareRevisions(one.first, other.first) < 0);

  add(records: readonly Dropped[]): void {
    if (records.length === 0) return;
    const numbers = new Float64Array(WIDTH * records.length);
    let offset = 0;
    for (const { main, sub, tombstone, obsoleteAt } of records.toSorted(compareRevisions)) {
      numbers[offset++] = main;
      numbers[offset++] = sub;
      numbers[offset++] = tombstone ? -obsoleteAt : obsoleteAt;
    }
    this.runs.push({ numbers, first: unpack(numbers, 0), offset: 0 });
    this.size += records.length;
  }

  /** Removes and returns the oldest records, at most `countMax` of them. */
  take(countMax: number): readonly Dropped[] {
    const records: Dropped[] = [];
    while (records.length < countMax) {
      const run = this.runs.pop();
      if (run === undefined) break;
      records.push(run.first);
      run.offset += WIDTH;
      if (run.offset === run.numbers.length) continue;
      run.first = unpack(run.numbers, run.offset);
      this.runs.push(run);
    }
    this.size -= records.length;
    return records;
  }
}

function compareRevisions(one: Dropped, other: Dropped): number {
  return one.main - other.main || one.sub - other.sub;
}

function unpack(numbers: Float64Array, offset: number): Dropped {
  const main = numbers[offset] ?? 0;
  const sub = numbers[offset + 1] ?? 0;
  const signed = numbers[offset + 2] ?? 0;
  return { main, sub, tombstone: signed < 0, obsoleteAt: Math.abs(signed) };
}
