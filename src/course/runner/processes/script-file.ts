// Detects a replica script's interpreter, and checks for Windows encodings and line endings.
import { closeSync, openSync, readSync } from "node:fs";
import path from "node:path";

/** The advice for Windows line endings. */
export const CRLF_REMEDY = "save it with LF, or run dos2unix on it";

const HEAD_BYTES = 4096;
const UTF8_BOM = "\xef\xbb\xbf";

/** Whether a program's name or path is that of a shell. */
export function isShell(program: string): boolean {
  return /^(?:ba|da|k|z)?sh$/.test(path.basename(program));
}

/** Whether an executable is a shell script: its #! line names a shell, or it is a text file without a #! line. */
export function isShellScript(file: string): boolean {
  const head = readHead(file).replace(UTF8_BOM, "");
  if (!head.startsWith("#!")) return head !== "" && !head.includes("\0");
  return firstLine(head).slice(2).split(/\s+/).some(isShell);
}

/**
 * Returns an error message if the file's encoding or line endings prevent it from running. `shell` means that a shell
 * interprets the file regardless of its first line.
 */
export function scriptProblem(file: string, { shell = isShellScript(file) } = {}): string | undefined {
  const head = readHead(file);
  if (/^(?:\xff\xfe|\xfe\xff)/.test(head)) return `"${file}" is saved as UTF-16; save it as UTF-8`;
  const line = firstLine(head);
  // A BOM is harmless in a shell script: the shell prints an error for the first line and continues.
  if (line.startsWith(`${UTF8_BOM}#!`) && !shell) {
    return `"${file}" begins with a byte order mark, which hides its #! line; save it as UTF-8 without BOM`;
  }
  // Perl, Ruby and `env -S` treat a CR after their options as whitespace.
  const isBroken = line.endsWith("\r") && (shell || (line.startsWith("#!") && !/(?:perl|ruby) +-|env +-S/.test(line)));
  return isBroken ? `"${file}" has Windows line endings (CRLF); ${CRLF_REMEDY}` : undefined;
}

/**
 * Whether a program's stderr shows that it could not start a script with CRLF: the CR is part of a name that was not
 * found.
 */
export function showsCrlf(stderr: string): boolean {
  return /(?:\\r|\r|\^M)['’"]?: (?:No such file|not found|command not found|bad interpreter)/.test(stderr);
}

function firstLine(text: string): string {
  return text.split("\n", 1)[0] ?? "";
}

/** The file's first bytes, one character each; empty if it cannot be read. */
function readHead(file: string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r");
    const bytes = Buffer.alloc(HEAD_BYTES);
    return bytes.toString("latin1", 0, readSync(descriptor, bytes));
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
