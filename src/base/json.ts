// JSON from users' files. JSON.parse alone names no place for most errors, and accepts any depth, which then overflows
// the stack of whatever walks the value.
import { printable } from "./printable.ts";

/** The maximum number of arrays and objects around a value. */
export const JSON_DEPTH_MAX = 2000;

/** A text that isn't JSON, or is nested too deeply. The message is one line, and ends with the place. */
export class JsonError extends Error {
  override readonly name = "JsonError";
  /** Counts from 1. */
  readonly line: number;
  /** The index in the text at which parsing failed. */
  readonly offset: number;
  /** "not JSON", or the limit that was exceeded. */
  readonly problem: string;
  /** The message without the line. */
  readonly reason: string;

  constructor(
    text: string,
    offset: number,
    { problem = "not JSON", unexpected }: { readonly problem?: string; readonly unexpected?: string },
  ) {
    let line = 1;
    let lineStart = 0;
    for (let at = text.indexOf("\n"); at >= 0 && at < offset; at = text.indexOf("\n", lineStart)) {
      line += 1;
      lineStart = at + 1;
    }
    const column = offset - lineStart + 1;
    const mistake = unexpected === undefined ? problem : `${problem}: unexpected ${unexpected}`;
    super(`${mistake} at line ${line}, column ${column}`);
    this.line = line;
    this.offset = offset;
    this.problem = problem;
    this.reason = `${mistake} at column ${column}`;
  }
}

/** Parses as JSON.parse does, up to JSON_DEPTH_MAX. Throws JsonError. */
export function parseJsonInput(text: string, reviver?: Parameters<typeof JSON.parse>[1]): unknown {
  if (hasManyBrackets(text)) checkSyntax(text);
  try {
    return JSON.parse(text, reviver);
  } catch (error) {
    checkSyntax(text);
    throw error;
  }
}

/** Most texts can't be too deep, and counting is much quicker than checking. */
function hasManyBrackets(text: string): boolean {
  if (text.length <= JSON_DEPTH_MAX) return false;
  let count = 0;
  for (const bracket of "[{") {
    for (let at = text.indexOf(bracket); at >= 0; at = text.indexOf(bracket, at + 1))
      if (++count > JSON_DEPTH_MAX) return true;
  }
  return false;
}

const SPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
/** Everything but control characters, the quote and the backslash. */
const UNESCAPED = /[ !#-[\]-\uffff]*/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** Follows the grammar of RFC 8259 without recursion, and throws JsonError at the first mistake. */
function checkSyntax(text: string): void {
  const scanner = new Scanner(text);
  const closers: string[] = [];
  do {
    if (closers.at(-1) === "}") scanner.skipName();
    const closer = scanner.beginValue({ depth: closers.length });
    if (closer !== undefined && !scanner.takes(closer)) closers.push(closer);
    else while (closers.length > 0 && !scanner.takes(",")) scanner.expect(closers.pop() ?? "");
  } while (closers.length > 0);
  scanner.expectEnd();
}

class Scanner {
  private readonly text: string;
  private offset = 0;

  constructor(text: string) {
    this.text = text;
  }

  /** Skips white space, and then `character` if it is next. */
  takes(character: string): boolean {
    if (this.text.charCodeAt(this.offset) <= 0x20) this.skips(SPACE);
    if (this.text[this.offset] !== character) return false;
    this.offset += 1;
    return true;
  }

  expect(character: string): void {
    if (!this.takes(character)) throw this.unexpected();
  }

  expectEnd(): void {
    this.skips(SPACE);
    if (this.offset < this.text.length) throw this.unexpected();
  }

  skipName(): void {
    this.expect('"');
    this.skipRestOfString();
    this.expect(":");
  }

  /**
   * Skips a string or a literal. At an array or an object, skips only its bracket, and returns the one that closes it.
   */
  beginValue({ depth }: { readonly depth: number }): string | undefined {
    if (this.takes('"')) return void this.skipRestOfString();
    const closer = this.takes("[") ? "]" : this.takes("{") ? "}" : undefined;
    if (closer === undefined && !this.skips(LITERAL)) throw this.unexpected();
    if (closer !== undefined && depth === JSON_DEPTH_MAX)
      throw new JsonError(this.text, this.offset - 1, { problem: `nested deeper than ${JSON_DEPTH_MAX}` });
    return closer;
  }

  private skipRestOfString(): void {
    for (this.skips(UNESCAPED); this.text[this.offset] !== '"'; this.skips(UNESCAPED)) {
      if (!this.skips(ESCAPE)) throw this.unexpected();
    }
    this.offset += 1;
  }

  private skips(pattern: RegExp): boolean {
    pattern.lastIndex = this.offset;
    if (!pattern.test(this.text)) return false;
    this.offset = pattern.lastIndex;
    return true;
  }

  private unexpected(): JsonError {
    const { text, offset } = this;
    const [found] = /^(?:\w+|\/[/*]|\\?.)/su.exec(text.slice(offset, offset + 20)) ?? [];
    if (found === undefined) return new JsonError(text, text.trimEnd().length, { unexpected: "end" });
    return new JsonError(text, offset, { unexpected: `'${printable(found)}'` });
  }
}
