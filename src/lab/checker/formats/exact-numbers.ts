// Exact numbers. A number that a double would round is kept as its text, so that two 64-bit ids never become one value.
import { parseJsonInput } from "../../../base/index.ts";

/** A double holds every decimal number of up to this many digits. */
const EXACT_DIGITS = 15;

/** Parses a decimal number. Returns the text unchanged if a double cannot represent it exactly. */
export function exactNumber(text: string): number | string {
  const number = Number(text);
  const digits = text.replace(/[eE].*$/, "").replaceAll(/\D/g, "").length;
  return Number.isFinite(number) && (digits <= EXACT_DIGITS || String(number) === text) ? number : text;
}

/** Like JSON.parse, but keeps numbers that would be rounded as text. Throws JsonError. */
export function parseExactJson(text: string): unknown {
  // A reviver makes parsing several times slower, so it is used only if the text contains a long number.
  return parseJsonInput(text, /[\d.]{16}/.test(text) ? exactValue : undefined);
}

function exactValue(_: string, value: unknown, ...[context]: readonly { readonly source?: string }[]): unknown {
  return typeof value === "number" && context?.source !== undefined ? exactNumber(context.source) : value;
}
