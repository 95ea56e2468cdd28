// The pairing of events into operations. Each process runs one operation at a time.

import type { CellValue } from "../models/cell-value.ts";
import { logicalEventTimes, type OrderFields } from "./event-order.ts";
import { excerpt, HistoryFormatError } from "./format-error.ts";
import type { HistoryEvent, RecordedOperation } from "./history-event.ts";
import { toComparableTimes } from "./times.ts";

/** Results that mean an unknown outcome, even in a "fail" event. */
const TIMEOUTS: ReadonlySet<CellValue> = new Set([":timed-out", ":timeout"]);

/**
 * Pairs invocations with completions, and returns the operations in invocation order. An "info" completion means that
 * the process crashed: its operation stays open, and a later use of its name denotes a new process. Operation times
 * come from the order of the events, or from their timestamps if `byTime` is set.
 *
 * Throws HistoryFormatError if a process has two pending operations, a completion matches no invocation, or the events
 * cannot be ordered.
 */
export function pairEvents(
  events: Iterable<HistoryEvent>,
  { byTime = false }: { readonly byTime?: boolean } = {},
): readonly RecordedOperation[] {
  const operations: (RecordedOperation | undefined)[] = [];
  const open = new Map<string, { readonly event: HistoryEvent; readonly at: number; readonly index: number }>();
  const orderFields: OrderFields[] = [];
  for (const event of events) {
    const at = orderFields.push({ index: event.index, time: event.time, line: event.line }) - 1;
    const call = open.get(event.process);
    if (event.type === "invoke") {
      if (call !== undefined) throw stillPendingError(event, call.event);
      open.set(event.process, { event, at, index: operations.length });
      operations.push(undefined);
    } else if (call !== undefined) {
      open.delete(event.process);
      operations[call.index] = completedOperation({ call: call.event, invokedAt: call.at, end: event, returnedAt: at });
    } else if (event.type !== "info") {
      throw new HistoryFormatError(event.line, `process ${event.process} completes ${event.name} without invoking it`);
    }
  }
  for (const { event, at, index } of open.values()) operations[index] = pendingOperation(event, at);
  const paired = operations.filter((operation) => operation !== undefined);
  const clock = byTime ? toComparableTimes(orderFields.map(({ time }) => time ?? 0)) : logicalEventTimes(orderFields);
  return clock === undefined ? paired : withClock(paired, clock);
}

/** Replaces the file positions that serve as operation times with the corresponding values of `clock`. */
function withClock(operations: readonly RecordedOperation[], clock: readonly number[]): readonly RecordedOperation[] {
  const latest = new Map<string, RecordedOperation>();
  return operations.map((operation) => {
    const { process, line, returnLine } = operation;
    const invokedAt = clock[operation.invokedAt] ?? 0;
    const returnedAt = operation.returnedAt === undefined ? undefined : clock[operation.returnedAt];
    const before = latest.get(process);
    const timed = { ...operation, invokedAt, returnedAt };
    if (invokedAt < (before?.returnedAt ?? before?.invokedAt ?? invokedAt)) {
      const reason = `process ${process} goes back in time after line ${before?.line}; check each run separately`;
      throw new HistoryFormatError(line, reason);
    }
    if (returnedAt !== undefined && returnedAt < invokedAt) {
      throw new HistoryFormatError(returnLine ?? line, `${operation.name} of line ${line} ends before it begins`);
    }
    latest.set(process, timed);
    return timed;
  });
}

function stillPendingError(event: HistoryEvent, call: HistoryEvent): HistoryFormatError {
  return new HistoryFormatError(
    event.line,
    `process ${event.process} invokes ${event.name} while its ${call.name} from line ${call.line} is still pending`,
  );
}

function pendingOperation(call: HistoryEvent, invokedAt: number): RecordedOperation {
  const { process, name, key, value, line } = call;
  return {
    process,
    name,
    key,
    input: value,
    output: undefined,
    outcome: "unknown",
    invokedAt,
    returnedAt: undefined,
    revision: undefined,
    line,
    returnLine: undefined,
  };
}

function completedOperation({
  call,
  invokedAt,
  end,
  returnedAt,
}: {
  readonly call: HistoryEvent;
  readonly invokedAt: number;
  readonly end: HistoryEvent;
  readonly returnedAt: number;
}): RecordedOperation {
  if (end.name !== call.name) {
    const reason = `process ${end.process} completes ${end.name}, but invoked ${call.name} in line ${call.line}`;
    throw new HistoryFormatError(end.line, reason);
  }
  if (end.key !== undefined && JSON.stringify(end.key) !== JSON.stringify(call.key)) {
    const keys = `key ${excerpt(String(end.key))}, but invoked it with ${excerpt(String(call.key))}`;
    throw new HistoryFormatError(end.line, `process ${end.process} completes ${end.name} with ${keys}`);
  }
  const outcome = outcomeOf(end);
  return {
    ...pendingOperation(call, invokedAt),
    output: outcome === "unknown" ? undefined : end.value,
    outcome,
    returnedAt: outcome === "unknown" ? undefined : returnedAt,
    revision: end.revision,
    returnLine: end.line,
  };
}

function outcomeOf({ type, value }: HistoryEvent): RecordedOperation["outcome"] {
  if (type === "ok") return "ok";
  return type === "fail" && !TIMEOUTS.has(value) ? "fail" : "unknown";
}
