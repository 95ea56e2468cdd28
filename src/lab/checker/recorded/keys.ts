// The keys of recorded operations: a `key` field, or the first half of Jepsen's independent [key value] pairs.

import { HistoryFormatError } from "../formats/format-error.ts";
import { isStepList } from "../formats/steps.ts";
import type { CellValue } from "../models/cell-value.ts";
import { isList, pairOf, type Verb, type VerbedOperation } from "./verbs.ts";

/** An operation whose key has been taken out of its argument and its result. */
export interface KeyedOperation extends VerbedOperation {
  /** Undefined if the history has only one object. */
  readonly key: CellValue;
  readonly input: CellValue;
  readonly output: CellValue;
}

/** Operations that take no argument. If one is invoked with a pair, the pair must be [key nil]. */
const WITHOUT_ARGUMENT: ReadonlySet<Verb> = new Set(["read", "delete", "acquire", "release", "dequeue", "drain"]);

/** Operations whose result is needed for the check. */
const RESULTS_COUNT: ReadonlySet<Verb> = new Set(["read", "dequeue", "drain", "txn"]);

/**
 * Extracts the key of each operation, independently of the model. A history uses [key value] pairs if every argument
 * has that shape, and at least one is unambiguous:
 * - [key nil] for an operation that takes no argument;
 * - [key [from to]] or [key from to] for a compare-and-set;
 * - [key [steps]] for a transaction.
 *
 * Throws HistoryFormatError if only some operations have a key.
 */
export function keysOf(operations: readonly VerbedOperation[]): readonly KeyedOperation[] {
  if (operations.some(({ recorded }) => recorded.key !== undefined)) return operations.map(withOwnKey);
  const certain = operations.find(mustBePair);
  const other = operations.find((operation) => !canBePair(operation));
  if (certain !== undefined && other === undefined) return splitPairs(operations);
  // A read of a register that holds lists may be invoked with a list, but [key nil] always indicates a key.
  if (certain !== undefined && other !== undefined && argumentPair(certain)?.[1] === null) {
    const reason = `${other.recorded.name} names no key, but ${certain.recorded.name} of line ${certain.recorded.line} does: [key value]`;
    throw new HistoryFormatError(other.recorded.line, reason);
  }
  return operations.map(withOwnKey);
}

function withOwnKey({ recorded, verb }: VerbedOperation): KeyedOperation {
  const { key, input, output } = recorded;
  return { recorded, verb, key, input, output };
}

/** The argument as [key value], if it has that shape. A cas may be written [key from to]. */
function argumentPair({ recorded: { input }, verb }: VerbedOperation): readonly [CellValue, CellValue] | undefined {
  return verb === "cas" && isList(input) && input.length === 3 ? [input[0], input.slice(1)] : pairOf(input);
}

function canBePair(operation: VerbedOperation): boolean {
  const { verb } = operation;
  const pair = argumentPair(operation);
  if (pair === undefined || isList(pair[0])) return false;
  if (verb === "txn") return isStepList(pair[1]);
  return verb !== "cas" || pairOf(pair[1]) !== undefined;
}

function mustBePair(operation: VerbedOperation): boolean {
  const { verb } = operation;
  return (WITHOUT_ARGUMENT.has(verb) || verb === "cas" || verb === "txn") && canBePair(operation);
}

/** Splits arguments and results into key and value. Some tools invoke with [key nil], but return only the value. */
function splitPairs(operations: readonly VerbedOperation[]): readonly KeyedOperation[] {
  const results = operations.filter(({ recorded, verb }) => recorded.outcome === "ok" && RESULTS_COUNT.has(verb));
  const mismatch = results.find((operation) => !hasPairOfKey(operation));
  if (mismatch !== undefined && results.some(hasPairOfKey)) {
    const { returnLine, line, name } = mismatch.recorded;
    throw new HistoryFormatError(returnLine ?? line, `the result of ${name} is not a [key value] pair for its key`);
  }
  return operations.map((operation) => {
    const { recorded, verb } = operation;
    const [key, input] = argumentPair(operation) ?? [undefined, undefined];
    const isPair = hasPairOfKey(operation) && mismatch === undefined;
    return { recorded, verb, key, input, output: isPair ? pairOf(recorded.output)?.[1] : recorded.output };
  });
}

function hasPairOfKey(operation: VerbedOperation): boolean {
  const result = pairOf(operation.recorded.output);
  return result !== undefined && JSON.stringify(result[0]) === JSON.stringify(argumentPair(operation)?.[0]);
}
