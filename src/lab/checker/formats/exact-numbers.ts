// Exact numbers. A number that a double would round is kept as its text, so that two 64-bit ids never become one value.
import { parseJsonInput } from "../../../base/index.ts";

/** A double holds every decimal number of up to this many digits. */
const EXACT_DIGITS = 15;

/** The number that a text of digits says; the text itself where a double cannot hold it. */
export function exactNumber(text: string): number | string {
  const number = Number(text);
  const digits = text.replace(/[eE].*$/, "").replaceAll(/\D/g, "").length;
  return Number.isFinite(number) && (digits <= EXACT_DIGITS || String(number) === text) ? number : text;
}

/** Parses JSON as JSON.parse does, but for such numbers. Throws JsonError. */
export function parseExactJson(text: string): unknown {
  // The reviver costs several times the parsing, and few texts have a number that needs it.
  return parseJsonInput(text, /[\d.]{16}/.test(text) ? exactValue : undefined);
}

function exactValue(_: string, value: unknown, ...[context]: readonly { readonly source?: string }[]): unknown {
  return typeof value === "number" && context?.source !== undefined ? exactNumber(context.source) : value;
}
