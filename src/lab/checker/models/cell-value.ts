// The values of cells, and their text forms.

/** A value that a cell can hold; undefined is the value of a cell that was never written, where the model says so. */
export type CellValue = string | number | boolean | null | undefined | readonly CellValue[];

/** A value as the text that an append adds to. */
export function appendableText(value: CellValue): string {
  return value === undefined || value === null ? "" : String(value);
}

/** A value in words, long texts cut. */
export function describeValue(value: CellValue): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value);
  return text.length <= 48 ? text : `${text.slice(0, 40)}..." (${text.length} characters)`;
}
