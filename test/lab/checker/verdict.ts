import { checkRecorded, type RecordedCheckOptions, readHistory } from "../../../src/lab/checker/index.ts";

/** Checks a history text. Returns "verdict model operations", or "line: reason" if the text is malformed. */
export function verdict(text: string, options: RecordedCheckOptions = {}): string {
  const read = readHistory(text);
  if (read.kind === "malformed") return `${read.line}: ${read.reason}`;
  const result = checkRecorded(read.history, options);
  if (result.verdict === "malformed") return `${result.line}: ${result.reason}`;
  return `${result.verdict} ${result.model} ${result.operations}`;
}
