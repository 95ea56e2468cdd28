// Converts recorded operations to the inputs and outputs of each model. The conversions throw HistoryFormatError for
// invalid arguments.

import { excerpt, HistoryFormatError } from "../formats/format-error.ts";
import type { RecordedOperation } from "../formats/history-event.ts";
import type { Operation } from "../history.ts";
import { type CellValue, notationOf } from "../models/cell-value.ts";
import type { CounterInput, CounterOutput } from "../models/counter.ts";
import type { KeyValueInput } from "../models/key-value.ts";
import type { MutexInput } from "../models/mutex.ts";
import type { QueueOperation } from "../models/queue-input.ts";
import type { CasRegisterInput } from "../models/register.ts";
import type { SetInput, SetOutput } from "../models/set.ts";
import type { TransactionInput, TransactionOutput, TransactionStep } from "../models/transaction.ts";
import type { KeyedOperation } from "./keys.ts";
import { isList, pairOf, type Verb } from "./verbs.ts";

/** Builds a model operation with the process and times of `operation`. `output` is unused if the outcome is unknown. */
function toOperation<Input, Output>(
  operation: RecordedOperation,
  input: Input,
  output: Output,
): Operation<Input, Output> {
  const { process, invokedAt, returnedAt, revision } = operation;
  const returned = returnedAt === undefined ? undefined : { at: returnedAt, output, revision };
  return { process, input, invokedAt, returned };
}

/** An operation on a register. */
export function registerOperation(operation: KeyedOperation): Operation<CasRegisterInput, CellValue> {
  const { recorded, verb, input, output } = operation;
  switch (verb) {
    case "read":
      return toOperation(recorded, { kind: "read" }, output ?? null);
    case "write":
      return toOperation(recorded, { kind: "write", value: input ?? null }, undefined);
    case "cas":
      return toOperation(recorded, { kind: "cas", ...parseCasArgument(recorded, input) }, didSwap(operation));
    default:
      throw unsupportedOperation(recorded, verb);
  }
}

/** An operation on a key-value store. */
export function keyValueOperation(operation: KeyedOperation): Operation<KeyValueInput, CellValue> {
  const { recorded, verb, input, output } = operation;
  const key = keyText(operation);
  switch (verb) {
    case "read":
      return toOperation(recorded, { kind: "get", key }, emptyToNull(output));
    case "write":
      return toOperation(recorded, { kind: "put", key, value: emptyToNull(input) }, undefined);
    case "append":
      if (typeof input !== "string") throw new HistoryFormatError(recorded.line, "an append to a key takes a string");
      return toOperation(recorded, { kind: "append", key, value: input }, undefined);
    case "delete":
      return toOperation(recorded, { kind: "delete", key }, undefined);
    case "cas": {
      const { from, to } = parseCasArgument(recorded, input);
      return toOperation(
        recorded,
        { kind: "cas", key, from: emptyToNull(from), to: emptyToNull(to) },
        didSwap(operation),
      );
    }
    default:
      throw unsupportedOperation(recorded, verb);
  }
}

/** An operation on a mutex whose owner is the calling process. */
export function mutexOperation(operation: KeyedOperation): Operation<MutexInput, undefined> {
  return ownedMutexOperation({ ...operation, input: undefined });
}

/** An operation on a mutex whose argument names the owner. */
export function ownedMutexOperation({ recorded, verb, input }: KeyedOperation): Operation<MutexInput, undefined> {
  if (verb !== "acquire" && verb !== "release") throw unsupportedOperation(recorded, verb);
  return toOperation(
    recorded,
    input === undefined || input === null ? { kind: verb } : { kind: verb, owner: input },
    undefined,
  );
}

/** An operation on a counter. */
export function counterOperation({
  recorded,
  verb,
  input,
  output,
}: KeyedOperation): Operation<CounterInput, CounterOutput> {
  if (verb === "read") {
    if (recorded.outcome === "ok" && typeof output !== "number" && output !== null && output !== undefined) {
      throw new HistoryFormatError(recorded.returnLine ?? recorded.line, "a read of a counter must return a number");
    }
    return toOperation(recorded, { kind: "read" }, Number(output ?? 0));
  }
  if (verb !== "add" && verb !== "increment" && verb !== "decrement") throw unsupportedOperation(recorded, verb);
  const by = verb === "add" ? input : (input ?? 1);
  if (typeof by !== "number") throw new HistoryFormatError(recorded.line, `${recorded.name} takes a number`);
  return toOperation(recorded, { kind: "add", by: verb === "decrement" ? -by : by }, undefined);
}

/** An operation on a set. */
export function setOperation({ recorded, verb, input, output }: KeyedOperation): Operation<SetInput, SetOutput> {
  if (verb === "read") {
    if (recorded.outcome === "ok" && !isList(output) && output !== null && output !== undefined) {
      throw new HistoryFormatError(recorded.returnLine ?? recorded.line, "a read of a set must return a list or a set");
    }
    return toOperation(recorded, { kind: "read" }, output ?? []);
  }
  if (verb !== "add" && verb !== "remove" && verb !== "contains") throw unsupportedOperation(recorded, verb);
  return toOperation(recorded, { kind: verb, element: input ?? null }, output);
}

/** An operation on a queue, or the dequeues of a drain. `isOrdered` says whether the order of its values matters. */
export function queueOperations(
  { recorded, verb, input, output }: KeyedOperation,
  { isOrdered }: { readonly isOrdered: boolean },
): readonly QueueOperation[] {
  if (verb === "dequeue") return [toOperation(recorded, { kind: "dequeue" }, output)];
  if (verb === "enqueue") return [toOperation(recorded, { kind: "enqueue", value: input ?? null }, undefined)];
  if (verb !== "drain") throw unsupportedOperation(recorded, verb);
  if (recorded.outcome !== "ok" || !isList(output))
    throw new HistoryFormatError(recorded.line, "a drain must complete and return the list of values that it removed");
  const drain = { values: output };
  const hasOrder = isOrdered && notationOf(output) === undefined;
  // One revision cannot order several dequeues.
  const unversioned = { ...recorded, revision: undefined };
  return [...output, null].map((value, index) => {
    const turn = hasOrder || index === output.length ? index : undefined;
    return toOperation(unversioned, { kind: "dequeue", partOf: { drain, turn } }, value);
  });
}

/**
 * A transaction whose key selects one of several independent stores. Operations other than transactions are rejected:
 * they would need a second key, within that store.
 */
export function storeOperation(operation: KeyedOperation): Operation<TransactionInput, TransactionOutput> {
  return transactionOperation({ ...operation, key: undefined });
}

/** A transaction; an operation on one key is a transaction of one step. */
export function transactionOperation(operation: KeyedOperation): Operation<TransactionInput, TransactionOutput> {
  const { recorded, verb, key, input, output } = operation;
  if (verb === "txn") return stepsOperation(operation);
  if (key === undefined) throw new HistoryFormatError(recorded.line, `${recorded.name} names no key`);
  switch (verb) {
    case "read":
      return toOperation(recorded, { steps: [{ kind: "read", key }] }, [output ?? null]);
    case "write":
    case "append":
      return toOperation(recorded, { steps: [{ kind: verb, key, value: input ?? null }] }, []);
    case "delete":
      return toOperation(recorded, { steps: [{ kind: "write", key, value: null }] }, []);
    case "cas": {
      const isRefused = recorded.outcome !== "unknown" && !didSwap(operation);
      const step = { kind: "cas", key, ...parseCasArgument(recorded, input), isRefused } as const;
      return toOperation(recorded, { steps: [step] }, []);
    }
    default:
      throw unsupportedOperation(recorded, verb);
  }
}

function stepsOperation({ recorded, input, output }: KeyedOperation): Operation<TransactionInput, TransactionOutput> {
  const steps = stepsOf(input, recorded.line);
  if (recorded.outcome !== "ok") return toOperation(recorded, { steps }, []);
  const line = recorded.returnLine ?? recorded.line;
  const results = isList(output) ? output : [];
  const outputs = steps.map((step, index) => {
    const result = results[index];
    if (step.kind !== "read") return undefined;
    if (!isList(result) || result.length !== 3 || JSON.stringify(result[1]) !== JSON.stringify(step.key)) {
      throw new HistoryFormatError(line, `step ${index + 1} of the transaction's result does not match its call`);
    }
    return result[2] ?? null;
  });
  return toOperation(recorded, { steps }, outputs);
}

const STEP_KINDS: ReadonlyMap<string, TransactionStep["kind"]> = new Map([
  ["r", "read"],
  ["read", "read"],
  ["w", "write"],
  ["write", "write"],
  ["append", "append"],
  ["cas", "cas"],
]);

function stepsOf(input: CellValue, line: number): readonly TransactionStep[] {
  if (!isList(input)) throw new HistoryFormatError(line, "a transaction takes a list of steps like [:r :x nil]");
  return input.map((step) => {
    const [name, key, value, ...extra] = isList(step) ? step : [];
    const kind = typeof name === "string" ? STEP_KINDS.get(name.replace(/^:/, "")) : undefined;
    if (kind === undefined || key === undefined) {
      const known = [...STEP_KINDS.keys()].join(", ");
      throw new HistoryFormatError(line, `step ${excerpt(JSON.stringify(step) ?? "")} is unknown; known: ${known}`);
    }
    if (extra.length > 0) {
      const written = excerpt(JSON.stringify(step));
      throw new HistoryFormatError(line, `step ${written} has more than three parts; a cas is [cas key [from to]]`);
    }
    if (kind === "read") return { kind, key };
    if (kind !== "cas") return { kind, key, value: value ?? null };
    const pair = pairOf(value);
    if (pair === undefined) throw new HistoryFormatError(line, "a cas in a transaction takes [from to]");
    return { kind, key, from: pair[0] ?? null, to: pair[1] ?? null };
  });
}

/** Parses the argument of a compare-and-set: [from to], or an object with `from` and `to`. */
function parseCasArgument(
  { line }: RecordedOperation,
  input: CellValue,
): { readonly from: CellValue; readonly to: CellValue } {
  const pair = pairOf(input);
  if (pair === undefined)
    throw new HistoryFormatError(line, "a cas takes [from to], or [key from to] if all operations have [key value]");
  const [first, second] = [pairOf(pair[0]), pairOf(pair[1])];
  // The parser has converted objects to [name, value] pairs, sorted by name.
  if (first?.[0] === "from" && second?.[0] === "to") return { from: first[1], to: second[1] };
  return { from: pair[0] ?? null, to: pair[1] ?? null };
}

/** Whether a compare-and-set succeeded. An output of false means that the comparison failed. */
function didSwap({ recorded, output }: KeyedOperation): boolean {
  return recorded.outcome === "ok" && output !== false;
}

function keyText({ recorded, key }: KeyedOperation): string {
  if (key === undefined || key === null) throw new HistoryFormatError(recorded.line, `${recorded.name} names no key`);
  return typeof key === "string" ? key : (JSON.stringify(key) ?? "");
}

/** Normalizes a missing value and the empty string to nil, because tools differ in how they report an absent key. */
function emptyToNull(value: CellValue): CellValue {
  return value === "" || value === undefined ? null : value;
}

function unsupportedOperation({ line, name }: RecordedOperation, verb: Verb): HistoryFormatError {
  return new HistoryFormatError(line, `${excerpt(name)} (${verb}) does not fit the model`);
}
