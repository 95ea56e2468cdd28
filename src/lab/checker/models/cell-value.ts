// The values of cells, and their text forms.
import { crc32c, encodeText } from "../../../base/index.ts";

/** A value of a register or key. Depending on the model, undefined represents a cell that was never written. */
export type CellValue = string | number | boolean | null | undefined | readonly CellValue[];

/** Converts a value to the string that an append extends. */
export function appendableText(value: CellValue): string {
  return value === undefined || value === null ? "" : String(value);
}

/** A map is held as a sorted list of pairs, and a set as a sorted list. The notation says how the user wrote it. */
export type Notation = "json-object" | "edn-map" | "edn-set";

const NOTATION = Symbol("notation");

/** Marks a list with a hidden property, which affects no comparison. */
export function withNotation(list: readonly CellValue[], notation: Notation): readonly CellValue[] {
  return Object.defineProperty(list, NOTATION, { value: notation });
}

export function notationOf(value: CellValue): Notation | undefined {
  return Array.isArray(value) ? Reflect.get(value, NOTATION) : undefined;
}

/** Formats a value as JSON, except that EDN maps and sets and their contents are written as EDN. */
export function formatValue(value: CellValue, isWithinEdn = false): string {
  if (value === undefined || value === null) return isWithinEdn ? "nil" : "null";
  if (typeof value !== "object")
    return isWithinEdn && typeof value === "string" && /^:\S+$/.test(value) ? value : JSON.stringify(value);
  const notation = notationOf(value);
  const isEdn = isWithinEdn || notation === "edn-map" || notation === "edn-set";
  const isMap = notation === "json-object" || notation === "edn-map";
  const items: string[] = [];
  for (const item of value) {
    if (!isMap || !Array.isArray(item)) items.push(formatValue(item, isEdn));
    else items.push(`${formatValue(item[0], isEdn)}${isEdn ? " " : ":"}${formatValue(item[1], isEdn)}`);
  }
  if (isMap) return `{${items.join(isEdn ? ", " : ",")}}`;
  return notation === "edn-set" ? `#{${items.join(" ")}}` : `[${items.join(isEdn ? " " : ",")}]`;
}

/** Formats a value for explanations. A long value loses its middle, so a checksum tells similar values apart. */
export function describeValue(value: CellValue): string {
  if (value === undefined) return "nothing";
  const text = formatValue(value);
  if (text.length <= 80) return text;
  const checksum = crc32c(encodeText(text)).toString(16).padStart(8, "0");
  return `${text.slice(0, 40)}...${text.slice(-12)} (${text.length} characters, CRC ${checksum})`;
}
