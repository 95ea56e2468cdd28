// The simplest reason for a violation: a read returned a value that no operation wrote.
import type { RecordedOperation } from "../formats/history-event.ts";
import type { CellValue } from "../models/cell-value.ts";
import type { KeyedOperation } from "./keys.ts";
import { isList, type ModelName } from "./verbs.ts";

const SCALAR_MODELS: readonly ModelName[] = ["register", "cas-register", "key-value"];

/**
 * "no operation ever wrote 7"; undefined unless that is certain. Failed writes count as writes here, and so does every
 * value that an argument mentions. Values are compared as text, so 7 and "7" are the same.
 */
export function unwrittenValue(
  blocked: RecordedOperation,
  all: readonly KeyedOperation[],
  { model, initial }: { readonly model: ModelName; readonly initial: CellValue },
): string | undefined {
  const read = all.find(({ recorded }) => recorded === blocked);
  const value = read?.output;
  if (!SCALAR_MODELS.includes(model) || read?.verb !== "read") return undefined;
  if ((typeof value !== "string" && typeof value !== "number") || value === "") return undefined;
  const mentions = (other: CellValue): boolean =>
    isList(other) ? other.some(mentions) : String(other) === String(value);
  const changes = all.filter(({ verb }) => verb !== "read");
  // Appends make values that no argument mentions.
  const mayBeWritten = mentions(initial) || changes.some(({ verb, input }) => verb === "append" || mentions(input));
  return mayBeWritten ? undefined : `no operation ever wrote ${JSON.stringify(value)}`;
}
