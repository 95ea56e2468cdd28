// Reads committed entries back from the segments of an open log, one window of bytes at a time.
//
// Segments also contain entries that a later leader has overwritten. An index and a term identify an entry (Raft paper
// §5.3), so the reader accepts only the entry with the term that its caller expects. For example, it skips the first
// two of these entries if the committed entries 7 and 8 have term 3:
//
//   index   7  8  7  8
//   term    2  2  3  3
import { assert } from "../../base/index.ts";
import type { Entry, LogIndex, Term } from "../../raft/index.ts";
import type { ReadOperation } from "./disk.ts";
import type { Item } from "./items.ts";
import { decodeRecord, recordBytesAt, SECTOR_BYTES } from "./record.ts";
import { type SegmentEnd, type SegmentSpan, segmentName } from "./segment.ts";

/** The entries of one read, which may be none, or the reason why the reader cannot continue. */
export type ReadResult = { readonly entries: readonly Entry[] } | { readonly damage: string };

/** A position in the log, for Wal.read. */
export class LogReader {
  /** The index of the next entry to return. */
  nextIndex: LogIndex;
  private readonly termAt: (index: LogIndex) => Term | undefined;
  /** The next record to decode. Undefined before the first read. */
  private place: { readonly segment: number; record: SegmentEnd } | undefined;
  /** The size of that record, or 0 if it is unknown. */
  private recordBytes = 0;

  /** `termAt` returns the term of a committed, durable entry. Reading pauses where it returns undefined. */
  constructor(from: LogIndex, termAt: (index: LogIndex) => Term | undefined) {
    this.nextIndex = from;
    this.termAt = termAt;
  }

  /** Returns the next read. `segments` are those that may contain the entries from `nextIndex` on. */
  nextRead(segments: readonly SegmentSpan[], windowBytes: number): ReadOperation {
    // Move on if the current segment has no needed entries, or if its last record has been decoded.
    const sequence = this.place?.record.sequence ?? 0;
    const segment = segments.findLast(({ start }) => start.sequence <= sequence) ?? segments[0];
    assert(segment !== undefined, "the log has the entries to read");
    if (this.place?.segment !== segment.number) {
      this.place = { segment: segment.number, record: segment.start };
      this.recordBytes = 0;
    }
    // The extra sector has the header of the following record, which tells its size.
    const into = new Uint8Array(Math.max(windowBytes, this.recordBytes) + SECTOR_BYTES);
    return { type: "read", name: segmentName(segment.number), at: this.place.record.at, into };
  }

  /** Decodes the completed read that `nextRead` returned, and advances. */
  decode({ name, at: windowAt, into: window, error }: ReadOperation): ReadResult {
    const { place } = this;
    assert(place !== undefined, "a read has been started");
    if (error !== undefined) return { damage: `${name}: ${error}` };
    const entries: Entry[] = [];
    for (;;) {
      const { sequence, chain: previous, salt, at } = place.record;
      const record = decodeRecord(window, at - windowAt, { sequence, previous, salt });
      if (record === undefined) break;
      this.takeEntries(record.items, entries);
      // The reader stays at this record, because the rest of it may be needed later.
      if (this.termAt(this.nextIndex) === undefined) return { entries };
      place.record = { sequence: sequence + 1, chain: record.chain, salt, at: windowAt + record.end };
    }
    const { sequence, salt, at } = place.record;
    this.recordBytes = recordBytesAt(window, at - windowAt, salt);
    // The next entry is durable, so the window must begin with a record. Only its size can excuse a failure to decode.
    const isDamaged = at === windowAt && this.recordBytes <= window.length;
    return isDamaged ? { damage: `${name}: record ${sequence} at byte ${at} is damaged` } : { entries };
  }

  private takeEntries(items: readonly Item[], entries: Entry[]): void {
    for (const item of items) {
      if (item.type !== "entry" || item.entry.index !== this.nextIndex) continue;
      if (item.entry.term !== this.termAt(this.nextIndex)) continue;
      entries.push(item.entry);
      this.nextIndex++;
    }
  }
}
