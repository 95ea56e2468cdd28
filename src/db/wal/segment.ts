// Reading and creating segments, the preallocated files of the log. A segment begins with a header and its first
// record. Both are synced under a temporary file name, so a crash can't tear them.
import { hex, isZero } from "./bytes.ts";
import { CorruptionError } from "./errors.ts";
import { encodeFileHeader, type FileHeader, type Identity, readFileHeader, saltOf } from "./file-header.ts";
import type { Item } from "./items.ts";
import { decodeRecord, encodeRecord, findLaterRecord, recordBytesAt, SECTOR_BYTES } from "./record.ts";

export function segmentName(number: number): string {
  return `${hex(number, 16)}.wal`;
}

/** The number in a segment's file name; undefined for other files. */
export function numberOfSegment(name: string): number | undefined {
  const found = /^([0-9a-f]{16})\.wal$/.exec(name);
  return found === null ? undefined : Number(`0x${found[1]}`);
}

/** The end of a segment's records, with the values that are needed to append the next record (record.ts). */
export interface SegmentEnd {
  /** The sequence number of the next record. */
  readonly sequence: number;
  /** The checksum of the last record, which the next record repeats. */
  readonly chain: number;
  /** The checksum of the file header, which seeds the record checksums. */
  readonly salt: number;
  /** The byte offset of the next record. */
  readonly at: number;
}

/** What an open log remembers about one of its segments. */
export interface SegmentSpan {
  readonly number: number;
  /** The log's last index when the segment began. */
  readonly startIndex: number;
  /** The position of the first record. */
  readonly start: SegmentEnd;
  readonly fileBytes: number;
}

/** Encodes the header and the first record of a new segment. `start` and `end` are the positions around that record. */
export function beginSegment(
  items: readonly Item[],
  header: Omit<FileHeader, "kind">,
): { bytes: Uint8Array; start: SegmentEnd; end: SegmentEnd } {
  const head = encodeFileHeader({ ...header, kind: "segment" });
  const salt = saltOf(head);
  const sequence = header.firstSequence;
  const record = encodeRecord(items, { sequence, previous: header.chain, salt });
  const bytes = new Uint8Array(SECTOR_BYTES + record.bytes.length);
  bytes.set(head);
  bytes.set(record.bytes, SECTOR_BYTES);
  const start = { sequence, chain: header.chain, salt, at: SECTOR_BYTES };
  return { bytes, start, end: { sequence: sequence + 1, chain: record.chain, salt, at: bytes.length } };
}

/** A segment that is being read. */
export interface OpenSegment {
  readonly file: string;
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly header: FileHeader;
}

/**
 * Validates a segment's header. Throws CorruptionError if it is corrupt, and IncompatibleError if the file belongs to
 * another member or has another format version.
 */
export function openSegment(
  bytes: Uint8Array,
  { number, identity }: { number: number; identity: Identity },
): OpenSegment {
  const file = segmentName(number);
  const header = readFileHeader(bytes, { file, kind: "segment", identity });
  if (header.number !== number)
    throw new CorruptionError(file, `its header has the wrong segment number (${header.number})`);
  return { file, number, bytes, header };
}

/** A segment with the items of its records, up to the first unreadable record. */
export interface DecodedSegment extends OpenSegment {
  readonly span: SegmentSpan;
  readonly records: readonly (readonly Item[])[];
  /** The position of the first unreadable record. */
  readonly end: SegmentEnd;
}

/** Decodes the records of a segment. Throws CorruptionError if the first one is unreadable or has no log position. */
export function decodeSegment(segment: OpenSegment): DecodedSegment {
  const { file, number, bytes, header } = segment;
  const salt = saltOf(bytes);
  // The header occupies the first sector.
  const start = { sequence: header.firstSequence, chain: header.chain, salt, at: SECTOR_BYTES };
  const records: (readonly Item[])[] = [];
  let end: SegmentEnd = start;
  for (;;) {
    const record = decodeRecord(bytes, end.at, { sequence: end.sequence, previous: end.chain, salt });
    if (record === undefined) break;
    records.push(record.items);
    end = { sequence: end.sequence + 1, chain: record.chain, salt, at: record.end };
  }
  if (records.length === 0)
    throw new CorruptionError(file, `its first record (${start.sequence}), which was synced, is damaged`);
  const firstItem = records[0]?.[0];
  if (firstItem?.type !== "position")
    throw new CorruptionError(file, `record ${start.sequence}: a segment does not begin with a log position record`);
  const span = { number, startIndex: firstItem.lastIndex, start, fileBytes: bytes.length };
  return { ...segment, span, records, end };
}

/**
 * Returns the length of the torn write after the last intact record of the last segment, or 0 if there is none. Throws
 * CorruptionError if the unreadable record had been synced, as shown by a later record or by `syncedSequence`
 * (synced-mark.ts).
 */
export function tornTail({ file, bytes, header }: OpenSegment, end: SegmentEnd, syncedSequence: number): number {
  const damaged = `record ${end.sequence} at byte ${end.at} is damaged or missing`;
  if (end.sequence <= syncedSequence) {
    throw new CorruptionError(file, `${damaged}, but everything up to record ${syncedSequence} was synced`);
  }
  if (isZero(bytes, { from: end.at })) return 0;
  const later = findLaterRecord(bytes, { from: end.at, sequence: end.sequence, salt: end.salt });
  if (later !== undefined)
    throw new CorruptionError(file, `${damaged}, but it was synced before the one at byte ${later}`);
  // Old records fail the checksum under this file's salt. A torn write whose header was lost looks the same, and is as
  // harmless, because nothing can read it as a record.
  if (header.isRecycled) return recordBytesAt(bytes, end.at, end.salt);
  // The file was preallocated with zeros, so the torn write ends with the last nonzero byte.
  let tornEnd = bytes.length;
  while (bytes[tornEnd - 1] === 0) tornEnd--;
  return tornEnd - end.at;
}
