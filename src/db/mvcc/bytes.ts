// Byte strings and their order. Keys that are compared or looked up often are KeyTexts, with one character (0 to 255)
// per byte. V8's native string comparison then gives the byte order, and they work as keys of a Map.

/** A byte string as text, one character per byte. Its order under `<` is the order of the bytes. */
export type KeyText = string;

/** A string that sorts after every KeyText. It is the end of an unbounded range. */
export const END_OF_KEYS: KeyText = "\u{ffff}";

export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Long keys are converted in pieces, because the number of arguments to String.fromCharCode is limited. */
const CHARACTERS_PER_CALL = 4096;

export function textOf(bytes: Uint8Array): KeyText {
  return textOfPart(bytes, 0, bytes.length);
}

/** Converts `bytes[from..to)`. */
export function textOfPart(bytes: Uint8Array, from: number, to: number): KeyText {
  if (to - from <= CHARACTERS_PER_CALL) return textOfFew(bytes, from, to);
  let text = "";
  for (let at = from; at < to; at += CHARACTERS_PER_CALL) {
    text += textOfFew(bytes, at, Math.min(to, at + CHARACTERS_PER_CALL));
  }
  return text;
}

/** Converts a short byte string. It copies the bytes first, because V8 passes a plain array as arguments faster. */
function textOfFew(bytes: Uint8Array, from: number, to: number): KeyText {
  const codes = new Array<number>(to - from);
  for (let at = from; at < to; at++) codes[at - from] = bytes[at] as number;
  return Reflect.apply(String.fromCharCode, undefined, codes);
}

export function bytesOf(text: KeyText): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Negative, zero or positive, as `a` sorts before, with or after `b`. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  for (let at = 0; at < common; at++) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/**
 * Returns the position of the last of the ascending `keys` that is at most `key`, or 0 if there is none. It is faster
 * than `countWhile`, because it needs no callback.
 */
export function positionAmong(keys: readonly KeyText[], key: KeyText): number {
  let low = 1;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as KeyText) <= key) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
