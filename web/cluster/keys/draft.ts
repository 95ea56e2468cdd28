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
  return textDraftOf(value) ?? escapedDraftOf(value);
}

/** Returns undefined if a text field cannot hold the value. */
export function textDraftOf(value: Bytes): Draft | undefined {
  const text = textOf(value);
  // Escape a byte order mark, because the user could otherwise delete it or type before it without noticing.
  if (text !== undefined && !text.includes("\ufeff")) {
    if (!text.includes("\r")) return { text, notation: "plain" };
    if (!/\r(?!\n)|(?<!\r)\n/.test(text)) return { text: text.replaceAll("\r\n", "\n"), notation: "crlf" };
  }
  return undefined;
}

export function escapedDraftOf(value: Bytes): Draft {
  return { text: escaped(value, "lines"), notation: "escaped" };
}

export function bytesOfDraft({ text, notation }: Draft): Bytes {
  if (notation === "escaped") return unescaped(text);
  return bytesOf(notation === "crlf" ? text.replaceAll("\n", "\r\n") : text);
}

/** Replaces each \xNN in a text draft with its byte. Other backslashes, as in C:\temp, stay as they are. */
export function decodedDraftOf(draft: Draft): Draft {
  return escapedDraftOf(bytesOfDraft(draft).replace(/\\x[0-9a-fA-F]{2}/g, unescaped));
}

/**
 * Replaces a selection with pasted text, and keeps its carriage returns. The notation changes if the result requires
 * it. Lines with LF that are pasted between CRLF lines get CRLF, like typed lines.
 */
export function pasteInto(
  { text, notation }: Draft,
  pasted: string,
  { start, end }: { readonly start: number; readonly end: number },
): { readonly draft: Draft; readonly caret: number } {
  const [head, tail] = [text.slice(0, start), text.slice(end)];
  const keepsCrlf = notation === "crlf" && `${head}${tail}`.includes("\n") && !pasted.includes("\r");
  if (notation === "escaped" || keepsCrlf) {
    const beforeCaret = escapeCarriageReturns(head + pasted);
    return { draft: { text: beforeCaret + tail, notation }, caret: beforeCaret.length };
  }
  const tailBytes = bytesOfDraft({ text: tail, notation });
  const draft = draftOf(bytesOfDraft({ text: head, notation }) + bytesOf(pasted) + tailBytes);
  const afterCaret = draft.notation === "escaped" ? escaped(tailBytes, "lines") : tail;
  return { draft, caret: draft.text.length - afterCaret.length };
}

/** An unpaired backslash before a carriage return is doubled, because it would otherwise cancel the escape. */
function escapeCarriageReturns(text: string): string {
  return text.replace(/\\\\|\\(?=\r)/g, "\\\\").replaceAll("\r", "\\r");
}
