// The record of input that a format's reader skips.

import type { CellValue } from "../models/cell-value.ts";
import type { EdnValue } from "./edn.ts";
import { requiredParts } from "./needed-fields.ts";
import type { UnknownFields } from "./unknown-fields.ts";
import type { Warnings } from "./warnings.ts";

/** Collects everything that a reader skips, so that nothing is skipped silently. */
export interface SkippedInput {
  readonly fields: UnknownFields;
  readonly warnings: Warnings;
}

/** Warns that a call is skipped because its process is a keyword, which Jepsen uses for test helpers. */
export function skipHelperProcess(
  { warnings }: SkippedInput,
  { process, line }: { process: string; line: number },
): void {
  if (/^:?nemesis$/.test(process)) return;
  warnings.addUnchecked(
    "helper",
    line,
    () => `ignoring a call of process ${process}: give clients numbers, not keywords`,
  );
}

/**
 * Warns about items after the value of an event in a log line or an EDN vector. A keyword begins a note, such as
 * `:hint 3`. Any other item is probably the real value, which follows a key.
 */
export function skipExtraValues({ warnings }: SkippedInput, { item, line }: { item: EdnValue; line: number }): void {
  const reason = (): string => "ignoring extra items after the value: write a key and a value as [key value]";
  if (item.kind === "keyword") warnings.add("note", line, reason);
  else warnings.addUnchecked("extra values", line, reason);
}

/** Warns of a call that lacks its argument. Some encoders omit a null, so this is not an error. */
export function warnOfMissingValue(
  { warnings }: SkippedInput,
  { name, value, line }: { readonly name: unknown; readonly value: CellValue; readonly line: number },
): void {
  if (value !== undefined || !requiredParts(name, value).argument) return;
  warnings.add("no value", line, () => `${String(name)} has no value, so its argument is taken to be nil`);
}
