// The keys of recorded operations: a `key` field, or the first half of Jepsen's independent [key value] pairs.

import { HistoryFormatError } from "../formats/format-error.ts";
import { isStepList } from "../formats/steps.ts";
import type { CellValue } from "../models/cell-value.ts";
import { isList, type OperationWithVerb, pairOf, type Verb } from "./verbs.ts";

/** An operation whose key has been taken out of its argument and its result. */
export interface KeyedOperation extends OperationWithVerb {
  /** Undefined if the history has only one object. */
  readonly key: CellValue;
  readonly input: CellValue;
  readonly output: CellValue;
}

/** Operations that take no argument. If one is invoked with a pair, the pair must be [key nil]. */
const WITHOUT_ARGUMENT: ReadonlySet<Verb> = new Set(["read", "delete", "acquire", "release", "dequeue", "drain"]);

/** Operations whose result is needed for the check. */
const WITH_RESULT: ReadonlySet<Verb> = new Set(["read", "dequeue", "drain", "txn"]);

/**
 * Extracts the key of each operation, independently of the model. A history uses [key value] pairs if every argument
 * has that shape, and at least one is unambiguous:
 * - [key nil] for an operation that takes no argument;
 * - [key [from to]] or [key from to] for a compare-and-set;
 * - [key [steps]] for a transaction.
 *
 * Throws HistoryFormatError if only some operations have a key.
 */
export function extractKeys(operations: readonly OperationWithVerb[]): readonly KeyedOperation[] {
  if (operations.some(({ recorded }) => recorded.key !== undefined)) return operations.map(withKeyField);
  const definitePair = operations.find(mustBePair);
  const nonPair = operations.find((operation) => !canBePair(operation));
  if (definitePair !== undefined && nonPair === undefined) return splitPairs(operations);
  // A read of a register that holds lists may be invoked with a list, but [key nil] always indicates a key.
  if (definitePair !== undefined && nonPair !== undefined && argumentPair(definitePair)?.[1] === null) {
    const reason = `${nonPair.recorded.name} names no key, but ${definitePair.recorded.name} of line ${definitePair.recorded.line} does: [key value]`;
    throw new HistoryFormatError(nonPair.recorded.line, reason);
  }
  return operations.map(withKeyField);
}

function withKeyField({ recorded, verb }: OperationWithVerb): KeyedOperation {
  const { key, input, output } = recorded;
  return { recorded, verb, key, input, output };
}

/** The argument as [key value], if it has that shape. A cas may be written [key from to]. */
function argumentPair({ recorded: { input }, verb }: OperationWithVerb): readonly [CellValue, CellValue] | undefined {
  return verb === "cas" && isList(input) && input.length === 3 ? [input[0], input.slice(1)] : pairOf(input);
}

function canBePair(operation: OperationWithVerb): boolean {
  const { verb } = operation;
  const pair = argumentPair(operation);
  if (pair === undefined || isList(pair[0])) return false;
  if (verb === "txn") return isStepList(pair[1]);
  return verb !== "cas" || pairOf(pair[1]) !== undefined;
}

function mustBePair(operation: OperationWithVerb): boolean {
  const { verb } = operation;
  return (WITHOUT_ARGUMENT.has(verb) || verb === "cas" || verb === "txn") && canBePair(operation);
}

/** Splits arguments and results into key and value. Some tools invoke with [key nil], but return only the value. */
function splitPairs(operations: readonly OperationWithVerb[]): readonly KeyedOperation[] {
  const results = operations.filter(({ recorded, verb }) => recorded.outcome === "ok" && WITH_RESULT.has(verb));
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

function hasPairOfKey(operation: OperationWithVerb): boolean {
  const result = pairOf(operation.recorded.output);
  return result !== undefined && JSON.stringify(result[0]) === JSON.stringify(argumentPair(operation)?.[0]);
}
