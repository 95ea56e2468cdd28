// Escapes arbitrary bytes for display, as in `bin/tenant/\x00\x01`. Visible UTF-8 characters are unchanged.
import { type Bytes, bytesOf, toUint8Array } from "../bytes.ts";

/** A run of visible text, or the escapes for a run of other bytes. */
export interface Piece {
  readonly text: string;
  readonly isEscape: boolean;
}

/** With "lines", line feeds and tabs are not escaped. */
export type Layout = "line" | "lines";

/** Matches a well-formed UTF-8 sequence (Unicode, table 3-7), or else a single byte. */
const CHARACTER =
  /([ -~]+|[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf])|./gs;
/** Controls, format characters such as the byte order mark, other characters without a glyph, and all spaces but U+0020. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/u;
/** A variation selector has a visible effect if it turns a symbol into an emoji. */
const SELECTED_EMOJI = /(?!\p{Emoji_Presentation})\p{Extended_Pictographic}\ufe0f/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };
const ESCAPED_BYTES: Readonly<Record<string, Bytes>> = { n: "\n", r: "\r", t: "\t", "\\": "\\" };

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function splitIntoPieces(bytes: Bytes, layout: Layout): readonly Piece[] {
  const pieces: { text: string; readonly isEscape: boolean }[] = [];
  let previous = "";
  for (const [found, wellFormed] of bytes.matchAll(CHARACTER)) {
    const text = found < "\x80" ? found : decoder.decode(toUint8Array(found));
    const isLayout = layout === "lines" && (found === "\n" || found === "\t");
    const selectsEmoji = text === "\ufe0f" && (previous + text).search(SELECTED_EMOJI) >= 0;
    const isEscape = !isLayout && !selectsEmoji && (wellFormed === undefined || INVISIBLE.test(text));
    previous = text;
    const written = isEscape ? Array.from(found, escapeOf).join("") : text;
    const last = pieces.at(-1);
    if (last?.isEscape === isEscape) last.text += written;
    else pieces.push({ text: written, isEscape });
  }
  return pieces;
}

/** For each layout, the backslashes that would look like the start of an escape, and the spaces that cannot be seen. */
const AMBIGUOUS: Readonly<Record<Layout, RegExp>> = {
  line: /(?<!\\)\\+(?=[nrt]|x[0-9a-f]{2}|[^ -~]| $)|^ | $/g,
  lines: /(?<!\\)\\+(?=r|x[0-9a-f]{2}|[^ -~\n\t]| (?:\n|$))| (?=\n|$)/g,
};

/**
 * Like `splitIntoPieces`, but different bytes always give different text: the two characters `\r` become `\\r`, and a
 * space at the end becomes `\x20`. Other backslashes are unchanged, so that most text reads as it was written.
 */
export function distinctPieces(bytes: Bytes, layout: Layout): readonly Piece[] {
  const pieces: (readonly Piece[])[] = [];
  let from = 0;
  for (const { 0: found, index } of bytes.matchAll(AMBIGUOUS[layout])) {
    const text = found === " " ? escapeOf(found) : found + found;
    pieces.push(splitIntoPieces(bytes.slice(from, index), layout), [{ text, isEscape: true }]);
    from = index + found.length;
  }
  return [...pieces.flat(), ...splitIntoPieces(bytes.slice(from), layout)];
}

/** Whether the text has characters that would be escaped in the layout "lines". */
export function hasInvisibleCharacters(text: string): boolean {
  return INVISIBLE.test(text.replace(SELECTED_EMOJI, "").replace(/[\n\t]/g, ""));
}

/** Backslashes are doubled, so that `unescaped` returns the same bytes. */
export function escaped(bytes: Bytes, layout: Layout): string {
  return splitIntoPieces(bytes, layout)
    .map(({ text, isEscape }) => (isEscape ? text : text.replaceAll("\\", "\\\\")))
    .join("");
}

/** A backslash that starts no escape is taken literally. */
export function unescaped(text: string): Bytes {
  return bytesOf(text).replace(
    /\\(?:x([0-9a-fA-F]{2})|([nrt\\]))/g,
    (_, hex: string | undefined, letter: string) =>
      ESCAPED_BYTES[letter] ?? String.fromCharCode(Number.parseInt(hex ?? "", 16)),
  );
}

/**
 * Formats a key for display and input. A leading or trailing space is escaped, so that distinct keys look different.
 */
export function formatKey(key: Bytes): string {
  return escaped(key, "line").replace(/^ | $/g, "\\x20");
}

/** The nearest position at or before `at` that is not inside a character. */
export function characterStart(bytes: Bytes, at: number): number {
  for (let start = at; start >= Math.max(0, at - 3); start--)
    if ((bytes.charCodeAt(start) & 0xc0) !== 0x80) return start;
  return at;
}

/** At most `length` bytes from the beginning, and an ellipsis if there are more. */
export function truncateBytes(bytes: Bytes, length: number): Bytes {
  return bytes.length <= length ? bytes : bytes.slice(0, characterStart(bytes, length)) + bytesOf("…");
}

function escapeOf(byte: Bytes): string {
  return SHORT_ESCAPES[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
