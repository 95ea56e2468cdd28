// The record of input that a format's reader skips.

import type { EdnValue } from "./edn.ts";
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
