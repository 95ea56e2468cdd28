// A value as the text of an editor, and back. A textarea turns every CR and CRLF into LF, and holds only Unicode.
import { type Bytes, bytesOf, textOf } from "../bytes.ts";
import { escaped, unescaped } from "./escapes.ts";

/** "crlf": every line of the value ends with CRLF, and so do new ones. "escaped": see escapes.ts. */
export type Notation = "plain" | "crlf" | "escaped";

export interface Draft {
  /** Has no CR. */
  readonly text: string;
  readonly notation: Notation;
}

/** Invariant: `bytesOfDraft(draftOf(value)) === value`. */
export function draftOf(value: Bytes): Draft {
  const text = textOf(value);
  // An invisible byte order mark could be deleted, or typed in front of, unnoticed.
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
