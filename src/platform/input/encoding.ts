// Detection of a text's encoding. PowerShell's `>` writes UTF-16 with a byte order mark; other programs on Windows omit
// the mark.

export type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** How many of the first bytes `encodingOf` looks at. */
export const SNIFF_BYTES = 2;

/**
 * Detects the encoding from the first two bytes. Without a byte order mark (BOM), a zero byte indicates UTF-16: our
 * input files start with an ASCII character, and never contain U+0000. A UTF-8 BOM needs no special case, because
 * TextDecoder strips it.
 */
export function encodingOf(head: Uint8Array): Encoding {
  const [first, second] = head;
  if (first === undefined || second === undefined) return "utf-8";
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return "utf-8";
}

/** Returns the first line, counted from 1, that is invalid in the text's encoding, or undefined if all are valid. */
export function firstInvalidLine(bytes: Uint8Array): number | undefined {
  const encoding = encodingOf(bytes);
  const decoder = new TextDecoder(encoding, { fatal: true });
  let line = 1;
  let start = 0;
  try {
    for (let at = bytes.indexOf(0x0a); at >= 0; at = bytes.indexOf(0x0a, at + 1)) {
      // In UTF-16, this byte is only half of a character, which need not be a line feed.
      const end = at + (encoding === "utf-16le" ? 2 : 1);
      if (decoder.decode(bytes.subarray(start, end), { stream: true }).endsWith("\n")) line++;
      start = end;
    }
    decoder.decode(bytes.subarray(start));
    return undefined;
  } catch {
    return line;
  }
}

export function isGzip(head: Uint8Array): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}
