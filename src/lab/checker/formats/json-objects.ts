// Parses JSON objects and records their line numbers. The input is either one object per line or a single array.

import { JsonError } from "../../../base/index.ts";
import { parseExactJson } from "./exact-numbers.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import { linesOf } from "./lines.ts";

/** The fields of a JSON object. */
export type JsonFields = Readonly<Record<string, unknown>>;

/** One JSON object, and the line where it begins. */
export interface JsonLine {
  readonly fields: JsonFields;
  readonly line: number;
}

/** Matches strings and punctuation, the only tokens that determine the structure of valid JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g;

/**
 * The objects of a text. Lines are parsed again in each iteration, so a long history is never held twice. Throws
 * HistoryFormatError.
 */
export function readJsonLines(text: string): Iterable<JsonLine> {
  if (text.trimStart().startsWith("[")) return arrayElements(text);
  return { [Symbol.iterator]: () => eachLine(text) };
}

function* eachLine(text: string): Generator<JsonLine> {
  let line = 0;
  for (const content of linesOf(text)) {
    line += 1;
    if (content.trim() !== "") yield toJsonLine(parse(content, line), { text: content, line, what: "the line" });
  }
}

function arrayElements(text: string): readonly JsonLine[] {
  const elements = parse(text, 1);
  if (!Array.isArray(elements)) throw new HistoryFormatError(1, "expected an array of operations");
  let line = 1;
  let offset = 0;
  return Array.from(itemRanges(text), ({ from, to }, index) => {
    const source = text.slice(from, to).trimStart();
    for (const begin = to - source.length; offset < begin; offset++) if (text[offset] === "\n") line += 1;
    return toJsonLine(elements[index], { text: source, line, what: `element ${index}` });
  });
}

function parse(text: string, line: number): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw error instanceof JsonError ? new HistoryFormatError(line + error.line - 1, error.reason) : error;
  }
}

function toJsonLine(
  value: unknown,
  { text, line, what }: { readonly text: string; readonly line: number; readonly what: string },
): JsonLine {
  if (!isFields(value)) throw new HistoryFormatError(line, `${what} is not a JSON object`);
  // Every field name ends with a quote and a colon, so counting those rules out duplicate fields in most objects.
  const repeated =
    (text.match(/"\s*:/g)?.length ?? 0) > Object.keys(value).length ? findConflictingField(text) : undefined;
  if (repeated !== undefined) throw HistoryFormatError.repeatedField(line, excerpt(repeated));
  return { fields: value, line };
}

function isFields(value: unknown): value is JsonFields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The first field that a valid object gives two different values. JSON.parse would silently keep the last. */
function findConflictingField(text: string): string | undefined {
  const values = new Map<string, string>();
  for (const { from, to } of itemRanges(text)) {
    const [name, value] = splitField(text.slice(from, to));
    if ((values.get(name) ?? value) !== value) return name;
    values.set(name, value);
  }
  return undefined;
}

function splitField(field: string): readonly [name: string, value: string] {
  const [name, colon] = field.matchAll(TOKEN);
  return [String(JSON.parse(name?.[0] ?? '""')), field.slice((colon?.index ?? 0) + 1).trim()];
}

/** Where the elements of a valid array, or the fields of a valid object, begin and end. */
function* itemRanges(text: string): Generator<{ readonly from: number; readonly to: number }> {
  let depth = 0;
  let from = 0;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    const closes = token === "}" || token === "]";
    if (depth === 1 && (closes || token === ",")) {
      if (text.slice(from, index).trim() !== "") yield { from, to: index };
      from = index + 1;
    }
    if (closes) depth -= 1;
    else if ((token === "{" || token === "[") && ++depth === 1) from = index + 1;
  }
}
