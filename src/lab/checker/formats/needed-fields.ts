// The fields that a record needs, depending on its operation.

import type { CellValue } from "../models/cell-value.ts";
import { type Verb, verbOf } from "../recorded/verbs.ts";
import type { EventType } from "./history-event.ts";
import { hasReadStep } from "./steps.ts";
import type { RecordFields } from "./unknown-fields.ts";

/** Jepsen's fields for the cause of a failure or crash. The checker ignores them, because only the outcome matters. */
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
  /** Whether the operation requires a key if the history uses keys. A transaction's keys are in its steps instead. */
  readonly key: boolean;
}

/** Returns the parts that an operation requires. Unknown operations are rejected later. */
export function requiredParts(name: unknown, value: CellValue): Needs {
  const verb = verbOf(typeof name === "string" ? name : "", value);
  return {
    argument: WITH_ARGUMENT.has(verb),
    result: verb === "txn" ? value === undefined || hasReadStep(value) : WITH_RESULT.has(verb),
    key: verb !== "txn",
  };
}

/** Returns the known and the required fields of a JSON or EDN event. `value` holds the argument or the result. */
export function eventFields(type: EventType | undefined, needs: Needs): Omit<RecordFields, "line" | "names"> {
  const needsValue = (type === "invoke" && needs.argument) || (type === "ok" && needs.result);
  return {
    known: type === "fail" || type === "info" ? UNSUCCESSFUL_EVENT_FIELDS : EVENT_FIELDS,
    needed: needsValue ? ["value"] : [],
    neededIfUsed: type === "invoke" && needs.key ? "key" : undefined,
  };
}
