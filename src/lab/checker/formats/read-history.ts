// The entry point for reading histories: detects the format, and reports malformed input with its line.

import { ednFieldName, readEdnHistory } from "./edn-history.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { RecordedOperation } from "./history-event.ts";
import { isJepsenEvent, readJepsenLog } from "./jepsen-log.ts";
import { readJsonOperations } from "./json-lines.ts";
import { readJsonLines } from "./json-objects.ts";
import { isTrace, readTraceOperations } from "./keelson-trace.ts";
import { linesOf } from "./lines.ts";
import { pairEvents } from "./pairing.ts";
import type { SkippedInput } from "./skipped.ts";
import { UnknownFields } from "./unknown-fields.ts";
import { type HistoryWarning, Warnings } from "./warnings.ts";

/** The formats: Jepsen's log lines, EDN maps, our JSON lines, our traces. */
export type HistoryFormat = "jepsen-log" | "edn" | "json-lines" | "trace";

/** A history as it was recorded. */
export interface RecordedHistory {
  readonly format: HistoryFormat;
  readonly operations: readonly RecordedOperation[];
  /** The parts of the text that were ignored; absent if there are none. */
  readonly warnings?: readonly HistoryWarning[];
}

/** A parse error and its 1-based line number. */
export interface MalformedHistory {
  readonly line: number;
  readonly reason: string;
}

/** A parsed history, or a parse error. */
export type ReadHistoryResult =
  { readonly kind: "history"; readonly history: RecordedHistory } | ({ readonly kind: "malformed" } & MalformedHistory);

/** Parses a history, detecting the format from its first lines. Malformed input is returned, not thrown. */
export function readHistory(text: string): ReadHistoryResult {
  return catchMalformed(() => readAnyFormat(plainText(text)));
}

/** Like `readHistory`, for a text that is known to be a trace. A page that calls only this bundles no other parser. */
export function readTraceHistory(text: string): ReadHistoryResult {
  return catchMalformed(() =>
    withWarnings(new UnknownFields(excerpt), (skipped) => ({
      format: "trace",
      operations: readTraceOperations(readJsonLines(text), skipped),
    })),
  );
}

function catchMalformed(read: () => RecordedHistory): ReadHistoryResult {
  try {
    return { kind: "history", history: read() };
  } catch (error) {
    if (error instanceof HistoryFormatError) return { kind: "malformed", line: error.line, reason: error.reason };
    throw error;
  }
}

/** Removes a byte order mark and ANSI escape sequences, and converts bare CR line endings to LF. */
function plainText(text: string): string {
  const withoutBom = text.startsWith("\uFEFF") ? text.slice(1) : text;
  const [first = "", ...others] = withoutBom.replaceAll(/\r(?![\r\n])/g, "\n").split("\u001B");
  // Terminal control sequences start with this character: ESC [ 1;31 m.
  return others.length === 0 ? first : first + others.map((piece) => piece.replace(/^\[[\d;]*[A-Za-z]/, "")).join("");
}

function readAnyFormat(text: string): RecordedHistory {
  const format = formatOf(text);
  const fields = new UnknownFields(format === "edn" ? ednFieldName : excerpt);
  return withWarnings(fields, (skipped) => readAs(format, text, skipped));
}

/** Runs a reader, and reports the input that it skipped. */
function withWarnings(fields: UnknownFields, read: (skipped: SkippedInput) => RecordedHistory): RecordedHistory {
  const skipped = { fields, warnings: new Warnings() };
  let history: RecordedHistory;
  try {
    history = read(skipped);
  } catch (error) {
    throw error instanceof HistoryFormatError ? skipped.fields.explain(error) : error;
  }
  const warnings = [...skipped.fields.conclude(), ...skipped.warnings.list()];
  return warnings.length === 0 ? history : { ...history, warnings };
}

function readAs(format: Exclude<HistoryFormat, "trace">, text: string, skipped: SkippedInput): RecordedHistory {
  switch (format) {
    case "jepsen-log":
      return { format, operations: pairEvents(readJepsenLog(text, skipped)) };
    case "edn":
      return { format, operations: pairEvents(readEdnHistory(text, skipped)) };
    case "json-lines":
      return readJsonHistory(text, skipped);
  }
}

function readJsonHistory(text: string, skipped: SkippedInput): RecordedHistory {
  const lines = readJsonLines(text);
  const [first] = lines;
  if (first !== undefined && isTrace(first))
    return { format: "trace", operations: readTraceOperations(lines, skipped) };
  return { format: "json-lines", operations: readJsonOperations(lines, skipped) };
}

function formatOf(text: string): Exclude<HistoryFormat, "trace"> {
  if (hasJepsenLogLine(text)) return "jepsen-log";
  const [first] = contentLines(text);
  if (first === undefined) throw new HistoryFormatError(1, "the history is empty");
  // In EDN, "#" begins a tag or a set. "# words" is a comment of other languages.
  if (/^[[({#]/.test(first) && !/^#+\s+\w/.test(first)) return isJson(text) ? "json-lines" : "edn";
  for (const line of linesOf(text)) if (isJepsenEvent(line, { bare: true })) return "jepsen-log";
  throw unknownFormat(text);
}

/** The error for an unrecognized format. If a history follows other text, such as a title, it points to that text. */
function unknownFormat(text: string): HistoryFormatError {
  let line = 0;
  let first: { readonly line: number; readonly content: string } | undefined;
  for (const content of linesOf(text)) {
    line += 1;
    if (first === undefined && isContent(content)) first = { line, content: content.trim() };
    if (first === undefined || !/^[\s[(]*\{\s*[":]/.test(content)) continue;
    const problem = `${excerpt(first.content)} is neither JSON nor EDN`;
    return new HistoryFormatError(
      first.line,
      `${problem}; remove the text before the first operation, in line ${line}`,
    );
  }
  return new HistoryFormatError(1, "no operation found: expected a Jepsen log, EDN, JSON lines or a trace");
}

/**
 * Whether any line is an event written by a Jepsen logger. The line may have any prefix, even "[main] INFO", unless it
 * starts with "{" like an EDN map or a JSON object.
 */
function hasJepsenLogLine(text: string): boolean {
  for (let at = text.indexOf("jepsen."); at !== -1; at = text.indexOf("jepsen.", at)) {
    const begin = text.lastIndexOf("\n", at) + 1;
    const next = text.indexOf("\n", at);
    at = next === -1 ? text.length : next;
    const line = text.slice(begin, at).trimEnd();
    if (!/^[\s[(]*\{/.test(line) && isJepsenEvent(line, { bare: false })) return true;
  }
  return false;
}

/** Yields the lines that are neither blank nor comments, without indentation. */
function* contentLines(text: string): Generator<string> {
  for (const line of linesOf(text)) if (isContent(line)) yield line.trimStart();
}

function isContent(line: string): boolean {
  return /^\s*[^\s;]/.test(line);
}

/**
 * Distinguishes JSON from EDN. After the opening brackets, an EDN map starts with a keyword and a JSON object with a
 * string.
 */
function isJson(text: string): boolean {
  for (const line of contentLines(text)) {
    const firstChar = /[^\s[({,]/.exec(line)?.[0];
    if (firstChar !== undefined) return firstChar === '"';
  }
  return false;
}
