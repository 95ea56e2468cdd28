// Parses EDN histories: a vector or list of operation maps, or a sequence of top-level maps. Records such as
// #jepsen.history.Op{...} are treated as maps.

import { type CellValue, withNotation } from "../models/cell-value.ts";
import { EdnReader, type EdnValue } from "./edn.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { EventType, HistoryEvent } from "./history-event.ts";
import { eventFields, requiredParts } from "./needed-fields.ts";
import { type SkippedInput, skipExtraValues, skipHelperProcess, warnOfMissingValue } from "./skipped.ts";
import { isStepList } from "./steps.ts";
import { type Time, timeOf } from "./times.ts";

const TYPES: ReadonlyMap<string, EventType> = new Map([
  [":invoke", "invoke"],
  [":ok", "ok"],
  [":fail", "fail"],
  [":info", "info"],
]);

/** The events of an EDN history, without those of the nemesis. Throws HistoryFormatError. */
export function* readEdnHistory(text: string, skipped: SkippedInput): Generator<HistoryEvent> {
  const reader = new EdnReader(text);
  for (let read = reader.next(); read !== undefined; read = reader.next()) {
    yield* eventsOf(read.value, { line: read.line, skipped });
  }
}

/** A field's name as EDN writes it. */
export function ednFieldName(name: string): string {
  return /^[\w./?!*+-]{1,60}$/.test(name) ? `:${name}` : name.startsWith('"') ? name : excerpt(name);
}

/** The line of the value that is being read. */
interface ParseContext {
  readonly line: number;
  readonly skipped: SkippedInput;
}

function* eventsOf(value: EdnValue, { line, skipped }: ParseContext): Generator<HistoryEvent> {
  if (value.kind !== "map" && value.kind !== "vector" && value.kind !== "list") {
    throw new HistoryFormatError(line, `expected an operation map, found ${excerpt(describeEdn(value))}`);
  }
  const context = { line: value.line, skipped };
  const fields = value.kind === "map" ? fieldsOf(value) : parseEventVector(value.items, context);
  const history = fields?.has("type") === false ? fields.get("history") : undefined;
  if (history !== undefined) {
    yield* eventsOf(history, context);
  } else if (fields !== undefined) {
    const event = eventOf(fields, context);
    if (event !== undefined) yield event;
  } else if (value.kind !== "map") {
    for (const item of value.items) yield* eventsOf(item, context);
  }
}

type Fields = ReadonlyMap<string, EdnValue>;

/**
 * Returns a map's fields by name. Namespaces are dropped (`:op/type` becomes `:type`) unless the name is taken, so
 * `:error/type` stays separate if `:type` exists too. A key that is not a keyword is named by its quoted text.
 */
function fieldsOf({ entries, line }: EdnValue & { readonly kind: "map" }): Fields {
  const fields = new Map<string, EdnValue>();
  for (const [key, value] of entries) {
    const name = key.kind === "keyword" ? key.name.slice(1) : excerpt(describeEdn(key));
    const earlier = fields.get(name);
    if (earlier !== undefined && JSON.stringify(cellValueOfEdn(earlier)) !== JSON.stringify(cellValueOfEdn(value))) {
      throw HistoryFormatError.repeatedField(line, ednFieldName(name));
    }
    fields.set(name, value);
  }
  for (const [name, value] of fields) {
    if (!name.includes("/") || name.startsWith('"')) continue;
    const plain = withoutNamespace(`:${name}`);
    if (fields.has(plain)) continue;
    fields.delete(name);
    fields.set(plain, value);
  }
  return fields;
}

function withoutNamespace(keyword: string): string {
  return keyword.slice(Math.max(keyword.lastIndexOf("/"), 0) + 1);
}

/** Parses the old event format [process type f value]. An optional fifth item is the reason for a failure. */
function parseEventVector(items: readonly EdnValue[], { line, skipped }: ParseContext): Fields | undefined {
  const [process, type, f, value, reason] = items;
  if (type?.kind !== "keyword" || !TYPES.has(type.name) || process === undefined || f === undefined) return undefined;
  if (reason !== undefined && (type.name === ":invoke" || type.name === ":ok"))
    skipExtraValues(skipped, { item: reason, line });
  const valueOrReason = type.name === ":fail" ? (reason ?? value) : value;
  return new Map(
    Object.entries({ process, type, f, ...(valueOrReason === undefined ? {} : { value: valueOrReason }) }),
  );
}

function eventOf(fields: Fields, context: ParseContext): HistoryEvent | undefined {
  const { line, skipped } = context;
  const process = fields.get("process");
  const type = eventType(fields.get("type"));
  const hasNoProcess = process === undefined || process.kind === "nil";
  // Client processes are numbers; a keyword denotes the nemesis or another test helper. An :info event without a
  // process is only an annotation.
  if (hasNoProcess && type === "info") return undefined;
  if (process !== undefined && (process.kind === "keyword" || describeEdn(process) === "nemesis")) {
    if (type === "invoke") skipHelperProcess(skipped, { process: describeEdn(process), line });
    return undefined;
  }
  const value = cellValueOfEdn(fields.get("value"));
  const name = nameOf(fields.get("f"), value);
  skipped.fields.add({ line, names: [...fields.keys()], ...eventFields(type, requiredParts(name, value)) });
  if (hasNoProcess) throw new HistoryFormatError(line, "an operation has no :process");
  if (type === undefined) throw wrongType(fields.get("type"), line);
  if (name === undefined) throw new HistoryFormatError(line, "an operation has no :f");
  if (type === "invoke") warnOfMissingValue(skipped, { name, value, line });
  const [time, index, revision] = ["time", "index", "revision"].map((field) => numberField(fields, field, context));
  return {
    process: describeEdn(process),
    type,
    name,
    key: cellValueOfEdn(fields.get("key")) ?? undefined,
    value: value ?? null,
    revision: revision === undefined ? undefined : Number(revision),
    time,
    index: index === undefined ? undefined : Number(index),
    line,
  };
}

function numberField(fields: Fields, name: string, { line, skipped }: ParseContext): Time | undefined {
  const value = cellValueOfEdn(fields.get(name)) ?? undefined;
  const number = timeOf(value);
  if (value !== undefined && number === undefined) {
    skipped.warnings.add(name, line, () => `ignoring :${name}, which is not a number`);
  }
  return number;
}

function eventType(value: EdnValue | undefined): EventType | undefined {
  const text = value === undefined ? "" : describeEdn(value);
  return TYPES.get(text.startsWith(":") ? `:${withoutNamespace(text)}` : `:${text}`);
}

function wrongType(value: EdnValue | undefined, line: number): HistoryFormatError {
  const found = value === undefined ? "an operation has no :type" : `:type ${excerpt(describeEdn(value))} is unknown`;
  return new HistoryFormatError(line, `${found}; allowed: :invoke, :ok, :fail, :info`);
}

/** Returns the name of an operation. Transactions in Elle's histories have no :f field. */
function nameOf(f: EdnValue | undefined, value: CellValue): string | undefined {
  if (f === undefined) return isStepList(value) ? "txn" : undefined;
  if (f.kind === "keyword") return withoutNamespace(f.name);
  return f.kind === "string" ? f.value : undefined;
}

/** Converts an EDN value to a model value. Keywords keep their colon, and maps and sets become sorted lists. */
export function cellValueOfEdn(value: EdnValue | undefined): CellValue {
  if (value === undefined) return undefined;
  switch (value.kind) {
    case "nil":
      return null;
    case "boolean":
    case "number":
    case "string":
      return value.value;
    case "keyword":
      return value.name;
    case "token":
      return value.text;
    case "vector":
    case "list":
      return value.items.map(cellValueOfEdn);
    case "set":
      return withNotation(sorted(value.items.map(cellValueOfEdn)), "edn-set");
    case "map":
      return withNotation(
        sorted(value.entries.map(([key, item]) => [cellValueOfEdn(key), cellValueOfEdn(item)])),
        "edn-map",
      );
  }
}

/**
 * Parses a single EDN value, as given on a command line; undefined if it is invalid. JSON's scalars and lists are
 * valid, too.
 */
export function readValue(text: string): { readonly value: CellValue } | undefined {
  try {
    const reader = new EdnReader(text);
    const read = reader.next();
    if (read === undefined || reader.next() !== undefined) return undefined;
    return { value: text.trim() === "null" ? null : cellValueOfEdn(read.value) };
  } catch (error) {
    if (error instanceof HistoryFormatError) return undefined;
    throw error;
  }
}

function sorted(values: readonly CellValue[]): readonly CellValue[] {
  return values
    .map((value) => ({ value, text: JSON.stringify(value) ?? "" }))
    .sort((left, right) => (left.text < right.text ? -1 : left.text > right.text ? 1 : 0))
    .map(({ value }) => value);
}

function describeEdn(value: EdnValue): string {
  const cell = cellValueOfEdn(value);
  return typeof cell === "string" ? cell : (JSON.stringify(cell) ?? "nil");
}
