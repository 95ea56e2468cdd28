// The record of input that a format's reader skips.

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
  warnings.add("helper", line, () => `ignoring a call of process ${process}: give clients numbers, not keywords`);
}

/** Warns about extra values after the result of an event in a log line or an EDN vector. */
export function skipExtraValues({ warnings }: SkippedInput, line: number): void {
  warnings.add(
    "extra values",
    line,
    () => "ignoring extra items after the value: write a key and a value as [key value]",
  );
}
