// Detects conditions and operations that are passed as unknown options. Other unknown options only cause a warning, but
// ignoring these would make a conditional write unconditional, or report success without writing.
import { types } from "node:util";
import { isObject } from "../arguments.ts";

const CONDITION_NAME = /^(when|if|compare)$/i;
const OPERATION_CASES: readonly unknown[] = ["requestRange", "requestPut", "requestDeleteRange", "requestTxn"];

/** Throws TypeError if the options of a write have a condition named `when`, `if` or `compare`, in any letter case. */
export function rejectConditionOption(method: string, options: unknown): void {
  if (!isObject(options)) return;
  for (const name of Object.keys(options)) {
    if (!CONDITION_NAME.test(name) || !itemsIn(options, name).some(isCondition)) continue;
    throw new TypeError(
      `${method}: the option "${name}" is not supported, so its condition would be ignored; use client.txn().when(condition).do(operation).commit()`,
    );
  }
}

/** Throws TypeError if the property `name` of `parts` has a condition or an operation that is not `used`. */
export function rejectDroppedParts(method: string, parts: object, name: string, used: readonly unknown[]): void {
  // `txn({ ...turn, do })` has a `held` property, which the application did not write as a condition.
  if (name === "held" && "signal" in parts && "revision" in parts) return;
  const isDropped = (item: unknown): boolean => (isCondition(item) || isOperation(item)) && !used.includes(item);
  if (!itemsIn(parts, name).some(isDropped)) return;
  throw new TypeError(
    `${method}: the unknown option ${JSON.stringify(name)} has conditions or operations, which would be ignored; pass them as when, do or otherwise`,
  );
}

/** Returns the value of a property as a list, without running the application's getters or consuming its iterators. */
function itemsIn(options: object, name: string): readonly unknown[] {
  const value = fieldOf(options, name);
  return Array.isArray(value) || types.isSet(value) ? [...value].flat() : [value];
}

function isCondition(value: unknown): boolean {
  return types.isUint8Array(fieldOf(value, "key")) && isObject(fieldOf(value, "targetUnion"));
}

function isOperation(value: unknown): boolean {
  return OPERATION_CASES.includes(fieldOf(fieldOf(value, "request"), "case"));
}

function fieldOf(value: unknown, name: string): unknown {
  return isObject(value) ? Object.getOwnPropertyDescriptor(value, name)?.value : undefined;
}
