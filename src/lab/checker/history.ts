// Histories: the operations of clients, and the order of their calls and returns.

import { HistoryFormatError } from "./formats/format-error.ts";
import { UnknownFields } from "./formats/unknown-fields.ts";

/**
 * One operation of one client, as the client saw it. An operation that certainly took no effect is left out of a
 * history.
 */
export interface Operation<Input, Output> {
  /** The caller; used only in explanations. */
  readonly process: string;
  readonly input: Input;
  /** When it was called. Any clock and unit, the same for the whole history. */
  readonly invokedAt: number;
  /**
   * The time and output of the return, with `at >= invokedAt`. Undefined if the outcome is unknown, in which case the
   * operation may take effect at any time after its call, or never. `revision` is the store's revision after the
   * operation, if the response included it; each mutation creates a new revision.
   */
  readonly returned:
    | { readonly at: number; readonly output: Output; readonly revision?: number | undefined }
    | undefined;
}

/**
 * The order of all calls and returns in a history. A call and a return with the same timestamp count as overlapping, so
 * that limited clock resolution cannot cause a false violation.
 */
export interface Timeline {
  /** Operations whose outcome is known, by time of call: indices into the history. */
  readonly closed: Int32Array;
  /** Operations of unknown outcome, by time of call: indices into the history. */
  readonly open: Int32Array;
  /** Position of each operation's call among all calls and returns, by index into the history. */
  readonly callPosition: Int32Array;
  /** Position of each operation's return; -1 where the outcome is unknown. */
  readonly returnPosition: Int32Array;
}

/** Orders a history whose times are numbers. */
export function timelineOf(history: readonly Operation<unknown, unknown>[]): Timeline {
  const events = orderedEvents(history);
  const callPosition = new Int32Array(history.length);
  const returnPosition = new Int32Array(history.length).fill(-1);
  const closed: number[] = [];
  const open: number[] = [];
  events.forEach((event, position) => {
    const operation = event >>> 1;
    if ((event & 1) === 1) {
      returnPosition[operation] = position;
    } else {
      callPosition[operation] = position;
      (history[operation]?.returned === undefined ? open : closed).push(operation);
    }
  });
  return { closed: Int32Array.from(closed), open: Int32Array.from(open), callPosition, returnPosition };
}

/** Throws RangeError naming the operation when a time is not a number or a return precedes its call. */
export function requireTimes(history: readonly Operation<unknown, unknown>[]): void {
  history.forEach(requireOperationTimes);
}

/**
 * Throws RangeError when an unknown field seems to stand for `returned` or its `output`, which JavaScript lets a caller
 * misspell. The operation would count as one of unknown outcome, or as one that returned nothing.
 */
export function requireKnownFields(history: readonly Operation<unknown, unknown>[]): void {
  const isComplete = (operation: Operation<unknown, unknown>): boolean =>
    "returned" in operation && (operation.returned === undefined || "output" in operation.returned);
  if (history.every(isComplete)) return;
  const fields = new UnknownFields();
  history.forEach((operation, line) => {
    const known = ["process", "input", "invokedAt", "returned"];
    fields.add({ line, names: Object.keys(operation), known, needed: ["returned"] });
    const names = Object.keys(operation.returned ?? {});
    fields.add({ line, names, known: ["at", "output", "revision"], needed: ["output"] });
  });
  try {
    fields.conclude();
  } catch (error) {
    throw error instanceof HistoryFormatError ? new RangeError(`operation ${error.line}: ${error.reason}`) : error;
  }
}

/**
 * Sorts all events by time, with calls first on a tie. Operation i has the call event 2i and the return event 2i + 1.
 */
function orderedEvents(history: readonly Operation<unknown, unknown>[]): Int32Array {
  const times = new Float64Array(2 * history.length);
  const events: number[] = [];
  history.forEach(({ invokedAt, returned }, index) => {
    times[2 * index] = invokedAt;
    events.push(2 * index);
    if (returned === undefined) return;
    times[2 * index + 1] = returned.at;
    events.push(2 * index + 1);
  });
  return Int32Array.from(events).sort((left, right) => {
    return (times[left] ?? 0) - (times[right] ?? 0) || (left & 1) - (right & 1) || left - right;
  });
}

function requireOperationTimes({ invokedAt, returned }: Operation<unknown, unknown>, index: number): void {
  if (!Number.isFinite(invokedAt)) throw new RangeError(`operation ${index}: invokedAt is ${invokedAt}`);
  if (returned !== undefined && !(returned.at >= invokedAt && returned.at < Infinity)) {
    throw new RangeError(`operation ${index}: returned at ${returned.at}, called at ${invokedAt}`);
  }
}
