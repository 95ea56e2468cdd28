// Parses JSON from user-supplied files. JSON.parse reports no position for most errors, and accepts unlimited nesting,
// which can overflow the stack in code that traverses the result.
import { printable } from "./printable.ts";

/** The maximum nesting depth of arrays and objects. */
export const JSON_DEPTH_MAX = 2000;

/** Thrown for invalid or too deeply nested JSON. The message is one line, and ends with the line and column. */
export class JsonError extends Error {
  override readonly name = "JsonError";
  /** The 1-based line number. */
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

/**
 * Splits a sequence of JSON values, such as JSON Lines or the output of jq, into the text and the first line of each
 * value. A top-level array is split into its items. Throws JsonError when it reaches invalid JSON.
 */
export function* splitJsonRecords(text: string): Generator<{ readonly json: string; readonly line: number }> {
  const scanner = new Scanner(text);
  while (scanner.skipToRecord()) {
    if (!scanner.tryConsume("[")) yield scanner.readRecord();
    else if (!scanner.tryConsume("]")) {
      do yield scanner.readRecord();
      while (scanner.tryConsume(","));
      scanner.expect("]");
    }
  }
}

/** Whether the text has enough brackets to exceed the depth limit. This is much faster than a syntax check. */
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
/** Includes the byte order mark, with which each of several concatenated files may begin. */
const UNICODE_SPACE = /\s*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
/** Everything but control characters, the quote and the backslash. */
const UNESCAPED = /[ !#-[\]-\uffff]*/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** Throws JsonError at the first syntax error. */
function checkSyntax(text: string): void {
  const scanner = new Scanner(text);
  scanner.skipValue();
  scanner.expectEnd();
}

class Scanner {
  private readonly text: string;
  private offset = 0;
  /** The line of the latest record, and the offset of the line feed that ends this line, or -1 on the last line. */
  private line = 1;
  private lineEnd: number;

  constructor(text: string) {
    this.text = text;
    this.lineEnd = text.indexOf("\n");
  }

  /** Skips the white space between records. Returns false at the end of the text. */
  skipToRecord(): boolean {
    this.trySkip(UNICODE_SPACE);
    return this.offset < this.text.length;
  }

  readRecord(): { readonly json: string; readonly line: number } {
    this.skipToRecord();
    const { text, offset: start } = this;
    for (; this.lineEnd >= 0 && this.lineEnd < start; this.line++) this.lineEnd = text.indexOf("\n", this.lineEnd + 1);
    try {
      this.skipValue();
    } catch (error) {
      // A truncated record is noticed only where the next record begins, but that line is not the one to fix.
      const isAtNextRecord = text.startsWith("\n{", this.offset - 1);
      throw isAtNextRecord ? new JsonError(text, start, { problem: "not JSON: unfinished record" }) : error;
    }
    return { json: text.slice(start, this.offset), line: this.line };
  }

  /** Follows the grammar of RFC 8259 without recursion. */
  skipValue(): void {
    const closers: string[] = [];
    do {
      if (closers.at(-1) === "}") this.skipName();
      const closer = this.beginValue({ depth: closers.length });
      if (closer !== undefined && !this.tryConsume(closer)) closers.push(closer);
      else while (closers.length > 0 && !this.tryConsume(",")) this.expect(closers.pop() ?? "");
    } while (closers.length > 0);
  }

  /** Skips white space, and then `character` if it is next. */
  tryConsume(character: string): boolean {
    if (this.text.charCodeAt(this.offset) <= 0x20) this.trySkip(SPACE);
    if (this.text[this.offset] !== character) return false;
    this.offset += 1;
    return true;
  }

  expect(character: string): void {
    if (!this.tryConsume(character)) throw this.unexpected();
  }

  expectEnd(): void {
    this.trySkip(SPACE);
    if (this.offset < this.text.length) throw this.unexpected();
  }

  private skipName(): void {
    this.expect('"');
    this.skipRestOfString();
    this.expect(":");
  }

  /**
   * Skips a string or a literal. At an array or an object, skips only its bracket, and returns the one that closes it.
   */
  private beginValue({ depth }: { readonly depth: number }): string | undefined {
    if (this.tryConsume('"')) return void this.skipRestOfString();
    const closer = this.tryConsume("[") ? "]" : this.tryConsume("{") ? "}" : undefined;
    if (closer === undefined && !this.trySkip(LITERAL)) throw this.unexpected();
    if (closer !== undefined && depth === JSON_DEPTH_MAX)
      throw new JsonError(this.text, this.offset - 1, { problem: `nested deeper than ${JSON_DEPTH_MAX}` });
    return closer;
  }

  private skipRestOfString(): void {
    for (this.trySkip(UNESCAPED); this.text[this.offset] !== '"'; this.trySkip(UNESCAPED)) {
      if (!this.trySkip(ESCAPE)) throw this.unexpected();
    }
    this.offset += 1;
  }

  private trySkip(pattern: RegExp): boolean {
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
