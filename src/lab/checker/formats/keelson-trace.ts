// Extracts a history from the client-invoke and client-return events of a Keelson trace. See
// docs/reference/trace-format.md.

import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { HistoryEvent, RecordedOperation } from "./history-event.ts";
import { cellValueOfJson } from "./json-lines.ts";
import type { JsonFields, JsonLine } from "./json-objects.ts";
import { requiredParts } from "./needed-fields.ts";
import { pairEvents } from "./pairing.ts";
import type { SkippedInput } from "./skipped.ts";

const CALL_FIELDS = ["type", "at", "operation", "client", "name", "key", "value"];
const RETURN_FIELDS = [...CALL_FIELDS, "outcome", "revision", "replica", "detail"];
const NO_CALLS =
  "the trace contains app messages, but no client operations to check; open it with `keelson trace view`";

/** Whether the first JSON line identifies the file as a Keelson trace. */
export function isTrace(first: JsonLine): boolean {
  return first.fields["format"] === "keelson-trace";
}

/** The operations of a trace. Throws HistoryFormatError. */
export function readTraceOperations(lines: Iterable<JsonLine>, skipped: SkippedInput): readonly RecordedOperation[] {
  return pairEvents(eventsOf(lines, skipped), { byTime: true }).map((operation) => ({
    ...operation,
    process: clientOf(operation.process),
  }));
}

/** Each operation counts as a process of its own, because one client may have several in flight. */
function* eventsOf(lines: Iterable<JsonLine>, skipped: SkippedInput): Generator<HistoryEvent> {
  const calls = new Map<unknown, HistoryEvent>();
  let runs = 0;
  let lacksCalls = false;
  for (const { fields, line } of lines) {
    const { type, operation } = fields;
    if (type === "run" && ++runs > 1) throw new HistoryFormatError(line, "a second run line: a trace holds one run");
    if (type === "run") lacksCalls = fields["programs"] !== undefined;
    if (type === "client-invoke") {
      lacksCalls = false;
      const needed = requiredParts(fields["name"], undefined).argument ? ["value"] : [];
      skipped.fields.add({ line, names: Object.keys(fields), known: CALL_FIELDS, needed, neededIfUsed: "key" });
      const event = callOf(fields, line);
      calls.set(operation, event);
      yield event;
    } else if (type === "client-return") {
      const call = calls.get(operation);
      if (call === undefined)
        throw new HistoryFormatError(line, `operation ${String(operation)} returns without a call`);
      calls.delete(operation);
      const needed = fields["outcome"] === "ok" && requiredParts(call.name, call.value).result ? ["value"] : [];
      skipped.fields.add({ line, names: Object.keys(fields), known: RETURN_FIELDS, needed });
      yield {
        ...call,
        type: completionType(fields, line),
        ...resultOf(fields, call.name),
        time: timeOf(fields, line),
        line,
      };
    } else if (operation !== undefined && fields["client"] !== undefined) {
      const reason = (): string =>
        `ignoring a line of type ${excerpt(String(type))}: expected client-invoke or client-return`;
      skipped.warnings.addUnchecked("type", line, reason);
    }
  }
  if (lacksCalls) throw new HistoryFormatError(0, NO_CALLS);
}

function callOf(fields: JsonFields, line: number): HistoryEvent {
  const { operation, client, name, key, value } = fields;
  if (typeof name !== "string") throw new HistoryFormatError(line, 'field "name" is missing or not a string');
  return {
    process: `${String(operation)} ${String(client)}`,
    type: "invoke",
    name,
    key: cellValueOfJson(key),
    value: cellValueOfJson(value) ?? null,
    revision: undefined,
    time: timeOf(fields, line),
    line,
  };
}

function clientOf(process: string): string {
  return process.slice(process.indexOf(" ") + 1);
}

function completionType({ outcome }: JsonFields, line: number): HistoryEvent["type"] {
  if (outcome === "ok" || outcome === "fail") return outcome;
  if (outcome === "unknown") return "info";
  throw new HistoryFormatError(line, `outcome ${excerpt(String(outcome))} is unknown; allowed: ok, fail, unknown`);
}

function resultOf({ value, revision }: JsonFields, name: string): Pick<HistoryEvent, "value" | "revision"> {
  // The simulator reports a failed comparison as "refused", whereas histories use false.
  const isRefusedCas = name === "cas" && value === "refused";
  return {
    value: isRefusedCas ? false : cellValueOfJson(value),
    revision: typeof revision === "number" ? revision : undefined,
  };
}

function timeOf({ at }: JsonFields, line: number): number {
  if (typeof at === "number" && Number.isFinite(at)) return at;
  throw new HistoryFormatError(line, 'field "at" is missing or not a number');
}
