// Splits a request in a transaction into words. An extra word turns `del KEY` into a range deletion, so a line with
// ambiguous quoting is rejected.
import { ConfigError } from "../flags.ts";
import { unquotePrefix } from "./quoted-text.ts";

/** A word of a request, without its quotes. */
export interface Word {
  /** Has one character per byte. */
  readonly latin1: string;
  /** The word has no quotes, but looks like a part of a quoted text or a comment: `dir/"old`, `“old` or `old\`. */
  readonly isAmbiguous: boolean;
}

/** As in etcdctl, only these separate words. A no-break space is a part of its word. */
const SEPARATORS = /^[ \t\f\r]+/;
const UNQUOTED = /^[^ \t\f\r]+/;

/** Removes the white space around a line. Go's definition of it differs from JavaScript's in U+0085 and U+FEFF. */
export function trimWhitespace(line: string): string {
  let end = line.length;
  while (/\p{White_Space}/u.test(line.charAt(end - 1))) end -= 1;
  return line.slice(0, end).replace(/^\p{White_Space}+/u, "");
}

/**
 * Splits a line into words, up to its comment. Double quotes allow Go's escapes; single quotes don't. Throws
 * ConfigError.
 */
export function splitWords(line: string): readonly Word[] {
  const words: Word[] = [];
  for (let rest = trimWhitespace(line); rest !== "" && !isComment(rest, words);) {
    const next = firstWord(rest);
    words.push({ latin1: Buffer.from(next.bytes).toString("latin1"), isAmbiguous: next.isAmbiguous ?? false });
    if (UNQUOTED.test(next.rest) && !next.rest.startsWith("# "))
      throw new ConfigError(
        'invalid syntax: text follows a closing quote; add a space, or write \\" within double quotes',
      );
    rest = next.rest.replace(SEPARATORS, "");
  }
  return words;
}

/** A key or a value may begin with #, as in `put color #fff` and `get #a #b`. */
function isComment(rest: string, [name, ...words]: readonly Word[]): boolean {
  if (!/^#\S/.test(rest)) return rest.startsWith("#");
  const [key] = words;
  return name?.latin1 === "put"
    ? words.length >= 2
    : key !== undefined && !(key.isAmbiguous && key.latin1.startsWith("#"));
}

function firstWord(text: string): {
  readonly bytes: Uint8Array;
  readonly rest: string;
  readonly isAmbiguous?: boolean;
} {
  if (text.startsWith('"')) {
    const quoted = unquotePrefix(text);
    if (quoted !== undefined) return quoted;
    const isClosed = text.replaceAll(/\\./gs, "").includes('"', 1);
    const problem = isClosed ? "unknown escape in double quotes" : "a double quote is not closed";
    throw new ConfigError(`invalid syntax: ${problem}; write \\\\ for a backslash, or use single quotes`);
  }
  if (text.startsWith("'")) {
    const end = text.indexOf("'", 1);
    if (end < 0) throw new ConfigError("invalid syntax: a single quote is not closed");
    return { bytes: Buffer.from(text.slice(1, end)), rest: text.slice(end + 1) };
  }
  const [word = ""] = UNQUOTED.exec(text) ?? [];
  return {
    bytes: Buffer.from(word),
    rest: text.slice(word.length),
    isAmbiguous: /[`\p{Quotation_Mark}]|^#|\\$/u.test(word),
  };
}
