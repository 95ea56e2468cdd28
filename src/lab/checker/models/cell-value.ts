// The values of cells, and their text forms.

/** A value of a register or key. Depending on the model, undefined represents a cell that was never written. */
export type CellValue = string | number | boolean | null | undefined | readonly CellValue[];

/** Converts a value to the string that an append extends. */
export function appendableText(value: CellValue): string {
  return value === undefined || value === null ? "" : String(value);
}

/** Formats a value for explanations, and truncates it if it is long. */
export function describeValue(value: CellValue): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value);
  return text.length <= 48 ? text : `${text.slice(0, 40)}..." (${text.length} characters)`;
}
