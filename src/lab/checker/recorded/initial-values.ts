// The inference of a history's initial value. Most tools start with nil, some with 0.

import type { CellValue } from "../models/cell-value.ts";
import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName, pairOf } from "./verbs.ts";

/**
 * Returns the initial values to try. The history passes if it is linearizable from any of them. The default is nil.
 *
 * A register history that never reads nil may have started at 0 if some operation uses a 0, even an operation with an
 * unknown outcome. It certainly started at 0 if a 0 was observed before any operation could have written one.
 */
export function initialValues(
  operations: readonly KeyedOperation[],
  { model, given }: { readonly model: ModelName; readonly given: CellValue },
): readonly CellValue[] {
  if (given !== undefined) return [given];
  if (!MAY_BEGIN_WITH_ZERO.has(model)) return [null];
  const seen = operations.flatMap(observationsOf);
  if (seen.some(({ value }) => value === null) || !operations.some(usesZero)) return [null];
  const written = firstZeroWriteTimes(operations);
  const isUnexplained = ({ value, key, at }: Observation): boolean =>
    value === 0 && !((written.get(nameOf(key)) ?? Infinity) < at);
  return seen.some(isUnexplained) ? [0] : [null, 0];
}

/** Whether an operation saw a 0, or expects one. */
function usesZero(operation: KeyedOperation): boolean {
  const { verb, input } = operation;
  if (verb === "cas" && pairOf(input)?.[0] === 0) return true;
  const steps = verb === "txn" && isList(input) ? input : [];
  return (
    observationsOf(operation).some(({ value }) => value === 0) ||
    steps.some((step) => isList(step) && pairOf(step[2])?.[0] === 0 && String(step[0]).endsWith("cas"))
  );
}

/** The models whose initial value is ambiguous. Counters always default to 0, and the other models to empty. */
const MAY_BEGIN_WITH_ZERO: ReadonlySet<ModelName> = new Set(["register", "cas-register", "transactions"]);

interface Observation {
  readonly key: CellValue;
  readonly value: CellValue;
  /** When the operation that saw it returned. */
  readonly at: number;
}

/** Returns the values that an operation definitely observed. */
function observationsOf({ recorded, verb, key, input, output }: KeyedOperation): readonly Observation[] {
  const { outcome, returnedAt: at } = recorded;
  if (outcome !== "ok" || at === undefined) return [];
  if (verb === "read") return [{ key, value: output ?? null, at }];
  if (verb === "cas") return output === false ? [] : [{ key, value: pairOf(input)?.[0], at }];
  if (verb !== "txn" || !isList(output)) return [];
  const writes = new Set<string>();
  return output.flatMap((step) => {
    const [name, stepKey, value] = isList(step) ? step : [];
    const keyName = nameOf(stepKey);
    const isRead = name === ":r" || name === ":read" || name === "r" || name === "read";
    if (!isRead) writes.add(keyName);
    // A read that follows the transaction's own write reveals nothing about the initial value.
    return isRead && !writes.has(keyName) ? [{ key: stepKey, value: value ?? null, at }] : [];
  });
}

/** The time of the first call that writes 0, by key. */
function firstZeroWriteTimes(operations: readonly KeyedOperation[]): ReadonlyMap<string, number> {
  const written = new Map<string, number>();
  for (const operation of operations) {
    for (const key of keysSetToZero(operation)) {
      const name = nameOf(key);
      written.set(name, Math.min(written.get(name) ?? Infinity, operation.recorded.invokedAt));
    }
  }
  return written;
}

function keysSetToZero({ verb, key, input }: KeyedOperation): readonly CellValue[] {
  if (verb === "write") return input === 0 ? [key] : [];
  if (verb === "cas") return pairOf(input)?.[1] === 0 ? [key] : [];
  if (verb !== "txn" || !isList(input)) return [];
  return input.flatMap((step) => (isList(step) && (step[2] === 0 || pairOf(step[2])?.[1] === 0) ? [step[1]] : []));
}

function nameOf(key: CellValue): string {
  return JSON.stringify(key) ?? "";
}
