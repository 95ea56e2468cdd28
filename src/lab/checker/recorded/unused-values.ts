// Detects arguments and results that the model ignores, so that the user is warned about them.

import { HistoryFormatError } from "../formats/format-error.ts";
import type { HistoryFormat } from "../formats/read-history.ts";
import { type HistoryWarning, Warnings } from "../formats/warnings.ts";
import { type CellValue, describeValue } from "../models/cell-value.ts";
import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName, type Verb } from "./verbs.ts";

/** Operations that take no argument, so only their result is checked. */
const OBSERVERS: ReadonlySet<Verb> = new Set(["read", "dequeue", "drain"]);

/** Returns warnings about ignored values. Throws HistoryFormatError if a read has its result in the argument field. */
export function unusedValues(
  operations: readonly KeyedOperation[],
  { model, format }: { readonly model: ModelName; readonly format: HistoryFormat },
): readonly HistoryWarning[] {
  const warnings = new Warnings();
  const hasKeys = operations.some(({ key }) => key !== undefined);
  const successful = operations.filter(({ recorded }) => recorded.outcome === "ok");
  if (successful.length === 0) {
    const cause = operations.length === 0 ? "the history has no operations" : "no operation returned successfully";
    const reason = (): string => `${cause}, so the verdict says nothing about the system`;
    // A trace records a whole run, which may concern only elections or membership.
    if (format === "trace") warnings.add("vacuous", 0, reason);
    else warnings.addUnchecked("vacuous", 0, reason);
  }
  for (const { recorded, verb, key } of operations) {
    if (!hasKeys || key !== undefined || verb === "txn") continue;
    warnings.addUnchecked(
      "key",
      recorded.line,
      () => `${recorded.name} names no key, so it is checked separately from all keys`,
    );
  }
  for (const operation of successful) {
    if (OBSERVERS.has(operation.verb)) checkArgument(operation, warnings);
    // In a trace, the result of a write is only display text for the viewer.
    else if (format !== "trace" && !isResultAccountedFor(operation, model)) warnOfResult(operation, model, warnings);
  }
  return warnings.list();
}

function checkArgument({ recorded: { name, line }, input, output }: KeyedOperation, warnings: Warnings): void {
  // Knossos copies the result of a read into its call.
  if (input === null || input === undefined || input === "" || isSame(input, output)) return;
  if (output === undefined) {
    const reason = `${name} takes no "value", and has no "output": write what it returned as "output"`;
    throw new HistoryFormatError(line, reason);
  }
  warnings.add("argument", line, () => `ignoring the argument ${describeValue(input)} of ${name}, which takes none`);
}

/** Whether the model reads the result, or the result only confirms that the operation succeeded. */
function isResultAccountedFor({ recorded, verb, input, output }: KeyedOperation, model: ModelName): boolean {
  if (verb === "contains") return typeof output === "boolean";
  if (output === null || output === undefined || output === true) return true;
  if (output === false && (model === "set" || verb === "cas")) return true;
  if (verb === "txn" && isList(output)) return isList(input) && output.length <= input.length;
  const isConfirmation = typeof output === "string" && /^:?ok$/i.test(output);
  return isConfirmation || isSame(output, input) || isSame(recorded.output, recorded.input);
}

function warnOfResult(operation: KeyedOperation, model: ModelName, warnings: Warnings): void {
  const { recorded, verb, output } = operation;
  const { name, line, returnLine = line } = recorded;
  const consequence = verb === "contains" ? "only true and false are checked" : "it counts as successful";
  const reason = (): string => `ignoring the result ${describeValue(output)} of ${name}: ${consequence}`;
  if (isObservation(operation, model)) warnings.addUnchecked("observation", returnLine, reason);
  else warnings.add("result", returnLine, reason);
}

/** Whether an ignored result reports the state that the operation found, instead of acknowledging a write. */
function isObservation({ verb, output }: KeyedOperation, model: ModelName): boolean {
  const text = typeof output === "string" ? output : describeValue(output);
  if (verb === "cas" || verb === "acquire") return text === "false" || text === "0";
  if (verb === "txn") return output === false || isList(output);
  return verb === "contains" || (model === "counter" && /^-?\d/.test(text));
}

function isSame(left: CellValue, right: CellValue): boolean {
  return left === right || JSON.stringify(left) === JSON.stringify(right);
}
