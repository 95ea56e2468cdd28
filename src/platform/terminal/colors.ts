// Terminal colors. The caller passes in whether to use them; commands decide that with `wantsColors`.
import { printableLines } from "../../base/index.ts";

/** A semantic text style. Each style has the same color in all commands. */
export type Style = "good" | "fair" | "bad" | "faint" | "strong" | "remark";

const CODES: Readonly<Record<Style, string>> = {
  good: "32",
  fair: "33",
  bad: "31",
  faint: "2",
  strong: "1",
  remark: "36",
};

const COLOR_CHANGE = new RegExp(`(\u001b\\[(?:0|${Object.values(CODES).join("|")})m)`);

/** Colors a text, or returns it unchanged. */
export type Paint = (style: Style, text: string) => string;

/** Returns a function that colors text, or that leaves it unchanged if `colors` is false. */
export function paintFor({ colors }: { readonly colors: boolean }): Paint {
  return colors ? (style, text) => `\u001b[${CODES[style]}m${text}\u001b[0m` : (_style, text) => text;
}

/** Escapes as `printableLines` does, but keeps the colors of `paintFor`. */
export function printableInColor(text: string): string {
  return text
    .split(COLOR_CHANGE)
    .map((part, at) => (at % 2 === 0 ? printableLines(part) : part))
    .join("");
}

/** Whether to colour: only on a terminal, and never when NO_COLOR is set to anything (no-color.org). */
export function wantsColors(
  stream: { readonly isTTY?: boolean | undefined },
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  return stream.isTTY === true && (environment["NO_COLOR"] ?? "") === "";
}
