// The standard output and error of commands. Their text may quote any input, so control characters are escaped here.
import { printableLines } from "../../base/index.ts";
import { printableInColor } from "./colors.ts";

/**
 * Writes text to standard output with control characters escaped, and returns false if the caller should wait for
 * "drain". Escaped JSON still parses to the same value. With `colors`, the color sequences of `paintFor` are not
 * escaped. Untrusted input could contain such sequences, so escape it before you color it.
 */
export function writeStdout(text: string, { colors = false }: { readonly colors?: boolean } = {}): boolean {
  return process.stdout.write(colors ? printableInColor(text) : printableLines(text));
}

/** Writes lines to standard error. */
export function writeStderr(text: string): void {
  process.stderr.write(printableLines(text));
}
