// The vocabulary of recorded histories: the names that tools give to operations, and the models that support each.

import { excerpt, HistoryFormatError } from "../formats/format-error.ts";
import type { RecordedOperation } from "../formats/history-event.ts";
import { isStepList } from "../formats/steps.ts";
import type { CellValue } from "../models/cell-value.ts";

/** The models that a recorded history can be checked against. */
export const MODEL_NAMES = [
  "register",
  "cas-register",
  "key-value",
  "mutex",
  "owner-aware-mutex",
  "counter",
  "set",
  "fifo-queue",
  "unordered-queue",
  "transactions",
] as const;

/** The name of a built-in model. */
export type ModelName = (typeof MODEL_NAMES)[number];

/** The canonical name of an operation. Tools use different names, such as "get", "r" and "read". */
export type Verb =
  | "read"
  | "write"
  | "cas"
  | "append"
  | "delete"
  | "acquire"
  | "release"
  | "add"
  | "increment"
  | "decrement"
  | "remove"
  | "contains"
  | "enqueue"
  | "dequeue"
  | "drain"
  | "txn";

const VERBS: ReadonlyMap<string, Verb> = new Map([
  ["read", "read"],
  ["r", "read"],
  ["get", "read"],
  ["write", "write"],
  ["w", "write"],
  ["put", "write"],
  ["set", "write"],
  ["cas", "cas"],
  ["compareandset", "cas"],
  ["compareandswap", "cas"],
  ["append", "append"],
  ["delete", "delete"],
  ["acquire", "acquire"],
  ["lock", "acquire"],
  ["release", "release"],
  ["unlock", "release"],
  ["add", "add"],
  ["increment", "increment"],
  ["inc", "increment"],
  ["decrement", "decrement"],
  ["dec", "decrement"],
  ["remove", "remove"],
  ["contains", "contains"],
  ["enqueue", "enqueue"],
  ["enq", "enqueue"],
  ["dequeue", "dequeue"],
  ["deq", "dequeue"],
  ["drain", "drain"],
  ["txn", "txn"],
  ["transaction", "txn"],
]);

const SUPPORTED_VERBS: Readonly<Record<ModelName, readonly Verb[]>> = {
  register: ["read", "write"],
  "cas-register": ["read", "write", "cas"],
  "key-value": ["read", "write", "cas", "append", "delete"],
  mutex: ["acquire", "release"],
  "owner-aware-mutex": ["acquire", "release"],
  counter: ["read", "add", "increment", "decrement"],
  set: ["read", "add", "remove", "contains"],
  "fifo-queue": ["enqueue", "dequeue", "drain"],
  "unordered-queue": ["enqueue", "dequeue", "drain"],
  transactions: ["read", "write", "cas", "append", "delete", "txn"],
};

/** A recorded operation and its canonical name. */
export interface OperationWithVerb {
  readonly recorded: RecordedOperation;
  readonly verb: Verb;
}

/** Normalizes case and punctuation, so that `:compare-and-set` and `compareAndSet` are equal. */
function normalizeName(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z]/g, "");
}

/** The verb of an operation with this name and argument; undefined if no model knows it. */
export function verbOf(name: string, input: CellValue): Verb | undefined {
  return isStepList(input) ? "txn" : (VERBS.get(name) ?? VERBS.get(normalizeName(name)));
}

/** Gives every operation its verb. Throws HistoryFormatError for a name that no model knows. */
export function resolveVerbs(operations: readonly RecordedOperation[]): readonly OperationWithVerb[] {
  return operations.map((recorded) => {
    const verb = verbOf(recorded.name, recorded.input);
    if (verb !== undefined) return { recorded, verb };
    const known = [...new Set(VERBS.values())].join(", ");
    throw new HistoryFormatError(recorded.line, `operation ${excerpt(recorded.name)} is unknown; known: ${known}`);
  });
}

/** Throws HistoryFormatError naming the first operation that a model does not know. */
export function requireSupported(operations: readonly OperationWithVerb[], model: ModelName): void {
  const mismatch = operations.find(({ verb }) => !SUPPORTED_VERBS[model].includes(verb));
  if (mismatch === undefined) return;
  const { line, name } = mismatch.recorded;
  throw new HistoryFormatError(
    line,
    `operation ${excerpt(name)} is not supported by model ${model}; supported: ${SUPPORTED_VERBS[model].join(", ")}`,
  );
}

/** Whether a value is a list. */
export function isList(value: CellValue): value is readonly CellValue[] {
  return Array.isArray(value);
}

/** A list of exactly two values, or undefined. */
export function pairOf(value: CellValue): readonly [CellValue, CellValue] | undefined {
  return isList(value) && value.length === 2 ? [value[0], value[1]] : undefined;
}
