// CRC-32C (Castagnoli), reflected, eight bytes a step (Kounavis and Berry's slicing-by-8).
import { int32, viewOf } from "./bytes.ts";

const POLYNOMIAL = 0x82f63b78;
/** Eight slices of 256 words. */
const TABLE = table();
/** For fewer bytes, making a view takes longer than it saves. */
const VIEWED_BYTES_MIN = 1024;

/** The checksum of `bytes[from..to)`; `before` is that of what precedes them: crc(a + b) = crc(b, crc(a)). */
export function crc32c(bytes: Uint8Array, { before = 0, from = 0, to = bytes.length } = {}): number {
  const view = to - from < VIEWED_BYTES_MIN ? undefined : viewOf(bytes);
  let crc = ~before;
  let at = from;
  if (view === undefined) for (; at + 8 <= to; at += 8) crc = step(crc ^ int32(bytes, at), int32(bytes, at + 4));
  else for (; at + 8 <= to; at += 8) crc = step(crc ^ view.getInt32(at, true), view.getInt32(at + 4, true));
  for (; at < to; at++) crc = word(0, crc ^ (bytes[at] as number)) ^ (crc >>> 8);
  return ~crc >>> 0;
}

function step(low: number, high: number): number {
  return (
    word(7, low) ^
    word(6, low >> 8) ^
    word(5, low >> 16) ^
    word(4, low >> 24) ^
    word(3, high) ^
    word(2, high >> 8) ^
    word(1, high >> 16) ^
    word(0, high >> 24)
  );
}

/** The word of a slice for the lowest byte of `bits`. */
function word(slice: number, bits: number): number {
  return TABLE[(slice << 8) | (bits & 0xff)] as number;
}

function table(): Int32Array {
  const words = new Int32Array(8 * 256);
  for (let value = 0; value < 256; value++) {
    let crc = value;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    words[value] = crc;
  }
  for (let at = 256; at < words.length; at++) {
    const before = words[at - 256] as number;
    words[at] = (words[before & 0xff] as number) ^ (before >>> 8);
  }
  return words;
}
