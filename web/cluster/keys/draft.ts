// Converts values to and from editable text without loss. A textarea normalizes CR and CRLF to LF, and cannot hold
// arbitrary bytes.
import { type Bytes, bytesOf, textOf } from "../bytes.ts";
import { escaped, unescaped } from "./escapes.ts";

/**
 * How a value is represented in the editor. With "crlf", every line is saved with CRLF. For "escaped", see escapes.ts.
 */
export type Notation = "plain" | "crlf" | "escaped";

export interface Draft {
  /** Never contains a carriage return. */
  readonly text: string;
  readonly notation: Notation;
}

/** Invariant: `bytesOfDraft(draftOf(value)) === value`. */
export function draftOf(value: Bytes): Draft {
  const text = textOf(value);
  // Escape a byte order mark, because the user could otherwise delete it or type before it without noticing.
  if (text !== undefined && !text.includes("\ufeff")) {
    if (!text.includes("\r")) return { text, notation: "plain" };
    if (!/\r(?!\n)|(?<!\r)\n/.test(text)) return { text: text.replaceAll("\r\n", "\n"), notation: "crlf" };
  }
  return { text: escaped(value, "lines"), notation: "escaped" };
}

export function bytesOfDraft({ text, notation }: Draft): Bytes {
  if (notation === "escaped") return unescaped(text);
  return bytesOf(notation === "crlf" ? text.replaceAll("\n", "\r\n") : text);
}
