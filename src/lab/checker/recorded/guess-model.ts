// The inference of a history's model from its operations.

import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName, type Verb } from "./verbs.ts";

/** Operations that identify a model. The first match decides. */
const TELLING: readonly (readonly [Verb, ModelName])[] = [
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
  const told = TELLING.find(([verb]) => verbs.has(verb));
  if (told !== undefined) return told[1];
  if (verbs.has("add")) return operations.some(seesSet) ? "set" : "counter";
  // Texts grow by texts; what grows by anything else is a list.
  if (operations.some(({ verb, input }) => verb === "append" && typeof input !== "string")) return "transactions";
  const hasKeys = operations.some(({ recorded }) => recorded.key !== undefined);
  if (hasKeys || verbs.has("append") || verbs.has("delete")) return "key-value";
  return verbs.has("cas") ? "cas-register" : "register";
}

/** Both counters and sets are added to: a set is read as a list, and only a set takes what is no number. */
function seesSet({ verb, input, output }: KeyedOperation): boolean {
  return verb === "add" ? typeof input !== "number" : isList(output);
}
