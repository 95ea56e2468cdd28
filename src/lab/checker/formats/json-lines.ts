// Parses Keelson's JSON Lines history format. Either every line is a complete operation with its call and return times,
// or every line is a single event:
//   {"process":"a","f":"put","key":"k","value":"1","call":0,"return":1.5}
//   {"process":"a","type":"invoke","f":"read"}

import { type CellValue, withNotation } from "../models/cell-value.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { EventType, HistoryEvent, RecordedOperation } from "./history-event.ts";
import type { JsonFields, JsonLine } from "./json-objects.ts";
import { CAUSE_FIELDS, eventFields, requiredParts } from "./needed-fields.ts";
import { pairEvents } from "./pairing.ts";
import { type SkippedInput, warnOfMissingValue } from "./skipped.ts";
import { isStepList } from "./steps.ts";
import { compareTimes, type Time, timeOf, toComparableTimes } from "./times.ts";
import type { RecordFields } from "./unknown-fields.ts";

const TYPES: readonly EventType[] = ["invoke", "ok", "fail", "info"];
const OUTCOMES: readonly RecordedOperation["outcome"][] = ["ok", "fail", "unknown"];
const OPERATION_FIELDS = ["process", "f", "key", "value", "call", "return", "outcome", "output", "revision"];
const UNSUCCESSFUL_OPERATION_FIELDS = [...OPERATION_FIELDS, ...CAUSE_FIELDS];

/** Reads the operations of a JSON Lines history, skipping the "nemesis" process. Throws HistoryFormatError. */
export function readJsonOperations(lines: Iterable<JsonLine>, skipped: SkippedInput): readonly RecordedOperation[] {
  const [first] = clientLines(lines);
  if (first === undefined) return [];
  if (first.fields["type"] !== undefined) return pairEvents(eventsOf(lines, skipped));
  const operations = Array.from(clientLines(lines), (each) => operationOf(each, skipped));
  return operations.every(hasNumericTimes) ? operations : withRanks(operations);
}

/** An operation whose timestamps may exceed the precision of a double. */
interface TimedOperation extends Omit<RecordedOperation, "invokedAt" | "returnedAt"> {
  readonly invokedAt: Time;
  readonly returnedAt: Time | undefined;
}

function hasNumericTimes(operation: TimedOperation): operation is RecordedOperation {
  return typeof operation.invokedAt === "number" && typeof operation.returnedAt !== "string";
}

function withRanks(operations: readonly TimedOperation[]): readonly RecordedOperation[] {
  const ranks = toComparableTimes(
    operations.flatMap(({ invokedAt, returnedAt }) => [invokedAt, returnedAt ?? invokedAt]),
  );
  return operations.map((operation, index) => ({
    ...operation,
    invokedAt: ranks[2 * index] ?? 0,
    returnedAt: operation.returnedAt === undefined ? undefined : ranks[2 * index + 1],
  }));
}

/** Yields the lines of client processes. Throws if events and complete operations are mixed. */
function* clientLines(lines: Iterable<JsonLine>): Generator<JsonLine> {
  let first: JsonLine | undefined;
  for (const each of lines) {
    if (each.fields["process"] === "nemesis") continue;
    first ??= each;
    const [isEvent, wasEvent] = [each.fields["type"] !== undefined, first.fields["type"] !== undefined];
    if (isEvent !== wasEvent) {
      const reason = wasEvent ? 'has no "type", but line' : 'has a "type", but line';
      throw new HistoryFormatError(each.line, `this line ${reason} ${first.line} ${wasEvent ? "has one" : "has none"}`);
    }
    yield each;
  }
}

function* eventsOf(lines: Iterable<JsonLine>, skipped: SkippedInput): Generator<HistoryEvent> {
  for (const each of clientLines(lines)) yield eventOf(each, skipped);
}

function eventOf({ fields, line }: JsonLine, skipped: SkippedInput): HistoryEvent {
  const type = TYPES.find((known) => known === fields["type"]);
  const value = valueField(fields, "value");
  skipped.fields.add({ line, names: Object.keys(fields), ...eventFields(type, requiredParts(fields["f"], value)) });
  if (type === undefined) throw new HistoryFormatError(line, `"type" must be one of ${TYPES.join(", ")}`);
  if (type === "invoke") warnOfMissingValue(skipped, { name: fields["f"], value, line });
  const time = timeField(fields, "time", line);
  const index = numberField(fields, "index", line);
  return { ...commonFields(fields, line), type, value: value ?? null, time, index, line };
}

function operationOf({ fields, line }: JsonLine, skipped: SkippedInput): TimedOperation {
  skipped.fields.add({ line, names: Object.keys(fields), ...operationFields(fields) });
  const common = commonFields(fields, line);
  const invokedAt = timeField(fields, "call", line);
  if (invokedAt === undefined) throw new HistoryFormatError(line, '"call", the time of the call, is missing');
  const returnedAt = timeField(fields, "return", line);
  const outcome = OUTCOMES.find(
    (known) => known === (fields["outcome"] ?? (returnedAt === undefined ? "unknown" : "ok")),
  );
  if (outcome === undefined) throw new HistoryFormatError(line, `"outcome" must be one of ${OUTCOMES.join(", ")}`);
  if (outcome !== "unknown" && returnedAt === undefined) {
    throw new HistoryFormatError(line, `"return", the time of the return, is missing and the outcome is ${outcome}`);
  }
  if (returnedAt !== undefined && compareTimes(returnedAt, invokedAt) < 0) {
    throw new HistoryFormatError(line, `"return" ${returnedAt} is before "call" ${invokedAt}`);
  }
  if (outcome === "unknown") checkResponseFields({ fields, line }, skipped);
  if (outcome !== "fail") warnOfMissingValue(skipped, { name: common.name, value: valueField(fields, "value"), line });
  return {
    ...common,
    input: valueField(fields, "value") ?? null,
    output: outcome === "unknown" ? undefined : valueField(fields, "output"),
    outcome,
    invokedAt,
    returnedAt: outcome === "unknown" ? undefined : returnedAt,
    line,
    returnLine: line,
  };
}

/** Returns the known and the required fields of a line that describes a complete operation. */
function operationFields(fields: JsonFields): Omit<RecordFields, "line" | "names"> {
  const needs = requiredParts(fields["f"], valueField(fields, "value"));
  const outcome = fields["outcome"] ?? undefined;
  const isSuccessful = outcome === undefined ? (fields["return"] ?? undefined) !== undefined : outcome === "ok";
  const needed = [
    ...(outcome === undefined ? ["return"] : []),
    ...(needs.argument && outcome !== "fail" ? ["value"] : []),
    ...(needs.result && isSuccessful ? ["output"] : []),
  ];
  const known = isSuccessful ? OPERATION_FIELDS : UNSUCCESSFUL_OPERATION_FIELDS;
  return { known, needed, neededIfUsed: needs.key ? "key" : undefined };
}

/**
 * Handles response fields on an operation with an unknown outcome. If the line explicitly states that outcome, they are
 * ignored with a warning. Otherwise the author probably forgot `return`, so this throws.
 */
function checkResponseFields({ fields, line }: JsonLine, { warnings }: SkippedInput): void {
  const field = ["output", "revision"].find((name) => (fields[name] ?? undefined) !== undefined);
  if (field === undefined) return;
  if (fields["outcome"] !== "unknown") {
    throw new HistoryFormatError(
      line,
      `"${field}" without "return": add the time of the return, or "outcome":"unknown"`,
    );
  }
  warnings.add("answer", line, () => `ignoring "${field}" of an operation whose outcome is unknown`);
}

function commonFields(
  fields: JsonFields,
  line: number,
): Pick<RecordedOperation, "process" | "name" | "key" | "revision"> {
  const { process } = fields;
  const value = valueField(fields, "value");
  // Transactions in Elle's histories have no "f" field.
  const f = fields["f"] ?? (isStepList(value) ? "txn" : undefined);
  if (typeof process !== "string" && typeof process !== "number") {
    throw new HistoryFormatError(line, '"process" is missing or neither a string nor a number');
  }
  if (typeof f !== "string") throw new HistoryFormatError(line, '"f", the operation, is missing or not a string');
  return {
    process: String(process),
    name: f,
    key: valueField(fields, "key") ?? undefined,
    revision: numberField(fields, "revision", line),
  };
}

function timeField(fields: JsonFields, name: string, line: number): Time | undefined {
  const value = fields[name] ?? undefined;
  const time = timeOf(value);
  if (value === undefined || time !== undefined) return time;
  throw new HistoryFormatError(line, `${excerpt(name)} is not a number`);
}

function numberField(fields: JsonFields, name: string, line: number): number | undefined {
  const value = timeField(fields, name, line);
  return value === undefined ? undefined : Number(value);
}

function valueField(fields: JsonFields, name: string): CellValue {
  return Object.hasOwn(fields, name) ? cellValueOfJson(fields[name]) : undefined;
}

/** Converts a JSON value to a model value. Objects become lists of pairs, sorted by key. */
export function cellValueOfJson(value: unknown): CellValue {
  if (value === null || typeof value === "string" || typeof value === "number" || typeof value === "boolean") {
    return value;
  }
  if (Array.isArray(value)) return value.map(cellValueOfJson);
  if (typeof value !== "object") return undefined;
  const pairs = Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1));
  // Using `map` here would triple the stack frames per level, and overflow the stack within the allowed nesting depth.
  for (const pair of pairs) pair[1] = cellValueOfJson(pair[1]);
  return withNotation(pairs, "json-object");
}
