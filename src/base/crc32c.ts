// CRC-32C (Castagnoli), reflected, eight bytes a step (Kounavis and Berry's slicing-by-8).
import { viewOf } from "./bytes.ts";

const POLYNOMIAL = 0x82f63b78;
/** Eight slices of 256 words. */
const TABLE = table();
/** For fewer bytes, making a view takes longer than it saves. */
const VIEWED_BYTES_MIN = 65;

/** The checksum of `bytes[from..to)`; `before` is that of what precedes them: crc(a + b) = crc(b, crc(a)). */
export function crc32c(bytes: Uint8Array, { before = 0, from = 0, to = bytes.length } = {}): number {
  const words = TABLE; // V8 would load and check a variable of the module at each use
  let crc = ~before;
  let at = from;
  if (to - from >= VIEWED_BYTES_MIN) {
    const view = viewOf(bytes);
    for (; at + 8 <= to; at += 8)
      crc = fourBytes(words, 4, crc ^ view.getInt32(at, true)) ^ fourBytes(words, 0, view.getInt32(at + 4, true));
  }
  for (; at < to; at++) crc = (words[(crc ^ (bytes[at] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** The words of four slices from `slice` on, for the four bytes of `bits`: the highest byte comes first. */
function fourBytes(words: Int32Array, slice: number, bits: number): number {
  const first = slice << 8;
  return (
    (words[first + (bits >>> 24)] as number) ^
    (words[first + 256 + ((bits >> 16) & 0xff)] as number) ^
    (words[first + 512 + ((bits >> 8) & 0xff)] as number) ^
    (words[first + 768 + (bits & 0xff)] as number)
  );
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
