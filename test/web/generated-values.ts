// Generates byte strings that text editors and decoders tend to corrupt.
import type { Prng } from "../../src/base/index.ts";
import { type Bytes, bytesOf } from "../../web/cluster/bytes.ts";

const TEXT = ["a=1", " ", "\t", "\\", "\\n", "\\x41", "é", "e\u0301", "🚢", "\u00a0", "\u2028", "\ufffd"].map(bytesOf);
const LINE_ENDS = [["\n"], ["\r\n"], ["\n", "\r\n", "\r"]];
/** A byte order mark, controls, and invalid UTF-8: cut off, overlong, a surrogate, above U+10FFFF. */
const OTHERS = ["\xef\xbb\xbf", "\0", "\x7f", "\xff", "\xe2\x82", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80"];

export function generatedValue(random: Prng): Bytes {
  const lineEnds = random.pick(LINE_ENDS);
  const kinds = [TEXT, TEXT, lineEnds, ...(random.chance(0.4) ? [OTHERS] : [])];
  return Array.from({ length: random.integer({ from: 0, to: 30 }) }, () => random.pick(random.pick(kinds))).join("");
}

export function arbitraryBytes(random: Prng): Bytes {
  const length = random.integer({ from: 0, to: 60 });
  return String.fromCharCode(...Array.from({ length }, () => random.integer({ from: 0, to: 255 })));
}
