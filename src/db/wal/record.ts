// Records: the unit that one sync makes durable, atomically. Each begins at a multiple of 512 bytes, so that a torn
// write of the next one can't damage it.

import { crc32c, setUint64, uint64, viewOf } from "../../base/index.ts";
import { decodeItems, encodeItems, type Item } from "./items.ts";

/** The unit that a disk writes atomically. Records begin at multiples of it. */
export const SECTOR_BYTES = 512;

/**
 * The record header, by byte offset:
 *
 *    0  u32  length of the body
 *    4  u32  checksum of the body
 *    8  u64  sequence number
 *   16  u32  chain value of the previous record
 *   20  u64  zero
 *   28  u32  chain value: the checksum of the fields above, seeded with the file's salt
 *
 * A chain value depends on the body and on the previous chain value, so equal chain values imply equal histories.
 */
const RECORD_HEADER_BYTES = 32;
const CRC_AT = 28;
const ZERO_AT = 20;

export interface EncodedRecord {
  /** Padded with zeros to a whole number of sectors. */
  readonly bytes: Uint8Array;
  readonly chain: number;
}

/** A record's position in the log. */
export interface RecordPlace {
  /** 1 for the first record of a log, then one more each time. */
  readonly sequence: number;
  /** The chain value of the record before. */
  readonly previous: number;
  /** The checksum of the file header (see saltOf). */
  readonly salt: number;
}

export function encodeRecord(items: readonly Item[], { sequence, previous, salt }: RecordPlace): EncodedRecord {
  const { bytes, length } = encodeItems(items, RECORD_HEADER_BYTES, SECTOR_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, length - RECORD_HEADER_BYTES, true);
  view.setUint32(4, crc32c(bytes, { from: RECORD_HEADER_BYTES, to: length }), true);
  setUint64(view, 8, sequence);
  view.setUint32(16, previous, true);
  const chain = crc32c(bytes, { before: salt, to: CRC_AT });
  view.setUint32(CRC_AT, chain, true);
  return { bytes, chain };
}

export interface DecodedRecord {
  readonly items: readonly Item[];
  readonly chain: number;
  /** Where the next record begins. */
  readonly end: number;
}

/** Decodes the record at offset `at`. Returns undefined unless it is intact and matches `place`. */
export function decodeRecord(bytes: Uint8Array, at: number, place: RecordPlace): DecodedRecord | undefined {
  const header = readHeader(bytes, at, place.salt);
  if (header === undefined || header.sequence !== place.sequence || header.previous !== place.previous)
    return undefined;
  const from = at + RECORD_HEADER_BYTES;
  const to = from + header.length;
  if (to > bytes.length || crc32c(bytes, { from, to }) !== header.bodyCrc) return undefined;
  const items = decodeItems(bytes, { from, to });
  if (items === undefined) return undefined;
  return { items, chain: header.chain, end: Math.ceil(to / SECTOR_BYTES) * SECTOR_BYTES };
}

/** Returns the padded size of the record at offset `at`, or 0 unless its header is intact. */
export function recordBytesAt(bytes: Uint8Array, at: number, salt: number): number {
  const header = readHeader(bytes, at, salt);
  return header === undefined ? 0 : Math.ceil((RECORD_HEADER_BYTES + header.length) / SECTOR_BYTES) * SECTOR_BYTES;
}

/**
 * Returns the offset of the first record from `from` on whose sequence number is above `sequence`, if any. Only its
 * header must be intact: a record is written after all earlier ones are synced, so the header proves that they were.
 */
export function findLaterRecord(
  bytes: Uint8Array,
  { from, sequence, salt }: { readonly from: number; readonly sequence: number; readonly salt: number },
): number | undefined {
  for (let at = from; at + RECORD_HEADER_BYTES <= bytes.length; at += SECTOR_BYTES) {
    const header = readHeader(bytes, at, salt);
    if (header !== undefined && header.sequence > sequence) return at;
  }
  return undefined;
}

interface RecordHeader {
  readonly length: number;
  readonly bodyCrc: number;
  readonly sequence: number;
  readonly previous: number;
  readonly chain: number;
}

function readHeader(bytes: Uint8Array, at: number, salt: number): RecordHeader | undefined {
  if (at + RECORD_HEADER_BYTES > bytes.length) return undefined;
  const view = viewOf(bytes);
  const length = view.getUint32(at, true);
  const isPlausible = length > 0 && uint64(view, at + ZERO_AT) === 0;
  if (!isPlausible) return undefined;
  const chain = view.getUint32(at + CRC_AT, true);
  if (crc32c(bytes, { before: salt, from: at, to: at + CRC_AT }) !== chain) return undefined;
  const bodyCrc = view.getUint32(at + 4, true);
  const previous = view.getUint32(at + 16, true);
  return { length, bodyCrc, sequence: uint64(view, at + 8), previous, chain };
}
