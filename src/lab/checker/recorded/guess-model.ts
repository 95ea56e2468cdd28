// The inference of a history's model from its operations.

import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName, type Verb } from "./verbs.ts";

/** Operations that identify a model. The first match decides. */
const IDENTIFYING_VERBS: readonly (readonly [Verb, ModelName])[] = [
  ["txn", "transactions"],
  ["acquire", "mutex"],
  ["release", "mutex"],
  ["enqueue", "fifo-queue"],
  ["dequeue", "fifo-queue"],
  ["drain", "fifo-queue"],
  ["increment", "counter"],
  ["decrement", "counter"],
  ["remove", "set"],
  ["contains", "set"],
];

/** Infers the model from the operations' verbs, results and keys. */
export function guessModel(operations: readonly KeyedOperation[]): ModelName {
  const verbs = new Set(operations.map(({ verb }) => verb));
  const match = IDENTIFYING_VERBS.find(([verb]) => verbs.has(verb));
  if (match !== undefined) return match[1];
  if (verbs.has("add")) return operations.some(impliesSet) ? "set" : "counter";
  // Appending anything but a string implies lists, which only the transactions model supports.
  if (operations.some(({ verb, input }) => verb === "append" && typeof input !== "string")) return "transactions";
  const hasKeys = operations.some(({ recorded }) => recorded.key !== undefined);
  if (hasKeys || verbs.has("append") || verbs.has("delete")) return "key-value";
  return verbs.has("cas") ? "cas-register" : "register";
}

/** Both counters and sets have "add". A non-numeric argument, or a read that returns a list, implies a set. */
function impliesSet({ verb, input, output }: KeyedOperation): boolean {
  return verb === "add" ? typeof input !== "number" : isList(output);
}
