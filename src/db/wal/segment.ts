// Reading and creating segments, the preallocated files of the log. A segment begins with a header and its first
// record. Both are synced under a temporary file name, so a crash can't tear them.
import { hex, isZero } from "./bytes.ts";
import { CorruptionError } from "./errors.ts";
import { encodeFileHeader, type FileHeader, type Identity, readFileHeader, saltOf } from "./file-header.ts";
import type { Item } from "./items.ts";
import { decodeRecord, encodeRecord, findLaterRecord, SECTOR_BYTES } from "./record.ts";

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

/** Encodes the header and the first record of a new segment, and returns them with the position after them. */
export function beginSegment(
  items: readonly Item[],
  header: Omit<FileHeader, "kind">,
): { bytes: Uint8Array; end: SegmentEnd } {
  const head = encodeFileHeader({ ...header, kind: "segment" });
  const salt = saltOf(head);
  const sequence = header.firstSequence;
  const record = encodeRecord(items, { sequence, previous: header.chain, salt });
  const bytes = new Uint8Array(SECTOR_BYTES + record.bytes.length);
  bytes.set(head);
  bytes.set(record.bytes, SECTOR_BYTES);
  return { bytes, end: { sequence: sequence + 1, chain: record.chain, salt, at: bytes.length } };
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

/**
 * Passes the items of each record to `take`, up to the first unreadable record, and returns that position. Throws
 * CorruptionError if the first record is unreadable, or if `take` returns the description of a problem.
 */
export function readRecords(segment: OpenSegment, take: (items: readonly Item[]) => string | undefined): SegmentEnd {
  const { file, bytes, header } = segment;
  const salt = saltOf(bytes);
  let { firstSequence: sequence, chain } = header;
  // The header occupies the first sector.
  let at = SECTOR_BYTES;
  for (;;) {
    const record = decodeRecord(bytes, at, { sequence, previous: chain, salt });
    if (record === undefined) break;
    const problem = take(record.items);
    if (problem !== undefined) throw new CorruptionError(file, `record ${sequence}: ${problem}`);
    chain = record.chain;
    at = record.end;
    sequence++;
  }
  const hasNoRecord = at === SECTOR_BYTES;
  if (hasNoRecord) throw new CorruptionError(file, `its first record (${sequence}), which was synced, is damaged`);
  return { sequence, chain, salt, at };
}

/**
 * Returns the length of the torn write after the last intact record of the last segment, or 0 if there is none. Throws
 * CorruptionError if the unreadable record had been synced, as shown by a later record or by `syncedSequence`
 * (synced-mark.ts).
 */
export function tornTail({ file, bytes }: OpenSegment, end: SegmentEnd, syncedSequence: number): number {
  const damaged = `record ${end.sequence} at byte ${end.at} is damaged or missing`;
  if (end.sequence <= syncedSequence) {
    throw new CorruptionError(file, `${damaged}, but everything up to record ${syncedSequence} was synced`);
  }
  if (isZero(bytes, { from: end.at })) return 0;
  const later = findLaterRecord(bytes, { from: end.at, sequence: end.sequence, salt: end.salt });
  if (later !== undefined)
    throw new CorruptionError(file, `${damaged}, but it was synced before the one at byte ${later}`);
  // The file was preallocated with zeros, so the torn write ends with the last nonzero byte.
  let tornEnd = bytes.length;
  while (bytes[tornEnd - 1] === 0) tornEnd--;
  return tornEnd - end.at;
}
