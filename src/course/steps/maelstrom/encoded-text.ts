// Decodes text that a node sends as bytes, so that the steps can find the value of a write in a log entry.
// Many nodes store a command as the bytes of its JSON. Rust serializes bytes as a list of numbers, and Go as base64.
import type { JsonValue } from "../../../lab/trace/index.ts";

/** The number of digits in the value of a write. */
const TEXT_BYTES_MIN = 6;

const PRINTABLE = /^[\t\n\r -~]+$/;
const HEX = /^(?:[\da-f]{2})+$/i;
const BASE64_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/** Matches hex and both base64 alphabets. */
const ENCODED_WORD = /[\w+/-]{8,}={0,2}/g;

/** Returns the text that a list of bytes encodes, or undefined if the list is not printable ASCII. */
export function textOfBytes(list: readonly JsonValue[]): string | undefined {
  const isAscii = (part: JsonValue) => typeof part === "number" && part >= 0 && part < 0x80;
  if (list.length < TEXT_BYTES_MIN || !list.every(isAscii)) return undefined;
  const text = list.map((part) => String.fromCharCode(Number(part))).join("");
  return PRINTABLE.test(text) ? text : undefined;
}

/** Decodes every word of `text` that is the hex or base64 encoding of printable ASCII, including nested encodings. */
export function decodeWords(text: string): string {
  return text.replace(ENCODED_WORD, (word) => {
    const decoded = decodeHex(word) ?? decodeBase64(word);
    return decoded === undefined ? word : decodeWords(decoded);
  });
}

function decodeHex(word: string): string | undefined {
  if (!HEX.test(word)) return undefined;
  return textOfBytes((word.match(/../g) ?? []).map((pair) => Number.parseInt(pair, 16)));
}

/** Decodes base64 by hand, because this layer cannot use platform APIs such as `Buffer` and `atob`. */
function decodeBase64(word: string): string | undefined {
  const digits = word.replace(/=+$/, "").replaceAll("-", "+").replaceAll("_", "/");
  const bytes: number[] = [];
  let bits = 0;
  let bitCount = 0;
  for (const digit of digits) {
    bits = (bits << 6) | BASE64_DIGITS.indexOf(digit);
    bitCount += 6;
    if (bitCount < 8) continue;
    bitCount -= 8;
    bytes.push((bits >> bitCount) & 0xff);
  }
  return textOfBytes(bytes);
}
