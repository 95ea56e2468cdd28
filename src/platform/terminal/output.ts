// The standard output and error of commands. Their text may quote any input, so control characters are escaped here.
import { printableLines } from "../../base/index.ts";
import { printableInColor } from "./colors.ts";

/**
 * Writes lines to standard output, and returns false if the caller should wait for "drain". JSON keeps its value.
 * With `colors`, the colors of `paintFor` pass. Input could imitate those, so it must be escaped before it is painted.
 */
export function writeStdout(text: string, { colors = false }: { readonly colors?: boolean } = {}): boolean {
  return process.stdout.write(colors ? printableInColor(text) : printableLines(text));
}

/** Writes lines to standard error. */
export function writeStderr(text: string): void {
  process.stderr.write(printableLines(text));
}
