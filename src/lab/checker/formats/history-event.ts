// The representation shared by all history formats. An event is the invocation or completion of an operation, and a
// pair of events forms a recorded operation.

import type { CellValue } from "../models/cell-value.ts";
import type { Time } from "./times.ts";

/** "invoke" starts an operation, the others end it. After "info" its outcome is unknown. */
export type EventType = "invoke" | "ok" | "fail" | "info";

/** One event of a history. */
export interface HistoryEvent {
  readonly process: string;
  readonly type: EventType;
  /** The operation's name as it was written, without a colon: "read", "cas", "append", ... */
  readonly name: string;
  /** The key, if the event has a separate key field. */
  readonly key: CellValue;
  /**
   * The argument of an invocation, or the result of a completion. Null represents nil, and undefined a missing value.
   */
  readonly value: CellValue;
  /** The store revision in the response, if any. */
  readonly revision: number | undefined;
  /** The timestamp, or undefined if only the event's position in the file is known. */
  readonly time: Time | undefined;
  /** The event's position in the history, if the file specifies it. */
  readonly index?: number | undefined;
  /** The 1-based line number. */
  readonly line: number;
}

/** An operation as it was recorded, before a model interprets it. */
export interface RecordedOperation {
  readonly process: string;
  readonly name: string;
  readonly key: CellValue;
  /** The argument. */
  readonly input: CellValue;
  /** The result, or the reason of a failure; undefined if there is none or it is unknown. */
  readonly output: CellValue;
  readonly outcome: "ok" | "fail" | "unknown";
  readonly invokedAt: number;
  /** Undefined if the outcome is unknown. */
  readonly returnedAt: number | undefined;
  readonly revision: number | undefined;
  /** The line numbers of the invocation and the completion. */
  readonly line: number;
  readonly returnLine: number | undefined;
}
