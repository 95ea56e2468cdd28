// The fields that a record needs, depending on its operation.

import type { CellValue } from "../models/cell-value.ts";
import { type Verb, verbOf } from "../recorded/verbs.ts";
import type { EventType } from "./history-event.ts";
import { hasReadStep } from "./steps.ts";
import type { RecordFields } from "./unknown-fields.ts";

/** Jepsen's fields for the cause of a failure or a crash. The outcome says all that a verdict needs. */
export const CAUSE_FIELDS = ["error", "exception"];

const EVENT_FIELDS = ["process", "type", "f", "key", "value", "revision", "time", "index"];
const UNSUCCESSFUL_EVENT_FIELDS = [...EVENT_FIELDS, ...CAUSE_FIELDS];

const WITH_ARGUMENT: ReadonlySet<Verb | undefined> = new Set<Verb>([
  ...(["write", "cas", "append", "enqueue", "txn"] as const),
  ...(["add", "remove", "contains"] as const),
]);
const WITH_RESULT: ReadonlySet<Verb | undefined> = new Set<Verb>(["read", "cas", "contains", "dequeue", "drain"]);

/** The parts of an operation that a model reads. */
export interface Needs {
  readonly argument: boolean;
  readonly result: boolean;
  /** Whether it needs a key in a history with keys. A transaction has them in its steps. */
  readonly key: boolean;
}

/** What the operation of this name and value needs; an unknown operation is refused later. */
export function needsOf(name: unknown, value: CellValue): Needs {
  const verb = verbOf(typeof name === "string" ? name : "", value);
  return {
    argument: WITH_ARGUMENT.has(verb),
    result: verb === "txn" ? value === undefined || hasReadStep(value) : WITH_RESULT.has(verb),
    key: verb !== "txn",
  };
}

/** What JSON and EDN expect of an event, whose `value` is the argument of a call and the result of a return. */
export function eventFields(type: EventType | undefined, needs: Needs): Omit<RecordFields, "line" | "names"> {
  const needsValue = (type === "invoke" && needs.argument) || (type === "ok" && needs.result);
  return {
    known: type === "fail" || type === "info" ? UNSUCCESSFUL_EVENT_FIELDS : EVENT_FIELDS,
    needed: needsValue ? ["value"] : [],
    neededIfUsed: type === "invoke" && needs.key ? "key" : undefined,
  };
}
