// The rule for the output files of the lab and course commands: an output replaces only an empty file, or a file of
// the kind that the command writes. Comparing it with the inputs is not enough, because after the slip
// `keelson check --html *.jsonl`, the first history is no longer an input.
import { accessSync, constants, existsSync, mkdirSync, type Stats, statSync } from "node:fs";
import path from "node:path";
import { isSystemError, messageOf } from "../base/index.ts";
import { type OutputKind, otherKindOf } from "../lab/trace/index.ts";
import { ConfigError } from "./flags.ts";
import { readHead } from "./lab/wrong-kind.ts";

export interface Output {
  /** The flag that named the file, for errors. */
  readonly flag: string;
  /** The kinds of file that the output may replace. */
  readonly kinds: readonly OutputKind[];
  /** The files that the command reads. */
  readonly inputs?: readonly string[];
  /** Whether to create the file's directory if it is missing. */
  readonly createsDirectory?: boolean;
}

/**
 * Throws ConfigError if `file` cannot be written, or if writing it would destroy something. Call it before any work.
 * It does not modify the file, and accepts every device and pipe.
 */
export function requireOutput(file: string, output: Output): void {
  if (file === "") throw new ConfigError(`${output.flag}: the file name is empty`);
  let problem: string | undefined;
  try {
    problem = problemOf(file, output);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    problem = messageOf(error);
  }
  if (problem !== undefined) throw new ConfigError(`${output.flag} ${file}: ${problem}`);
}

function problemOf(file: string, { kinds, inputs = [], createsDirectory = false }: Output): string | undefined {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats === undefined) {
    if (createsDirectory && !existsSync(path.dirname(file))) mkdirSync(path.dirname(file), { recursive: true });
    accessSync(`${path.dirname(file)}/.`, constants.W_OK);
    return undefined;
  }
  if (stats.isDirectory()) return "this is a directory";
  if (!stats.isFile()) return undefined;
  if (inputs.some((input) => isSameFile(input, stats))) return "this file is also an input; name another output file";
  accessSync(file, constants.W_OK);
  if (stats.size === 0) return undefined;
  const head = readHead(file);
  const found = head === undefined ? "an unreadable file" : otherKindOf(head, kinds);
  return found && `this would replace ${found}; name another output file, or delete this one`;
}

/** Recognizes links and other spellings of a path. The reader of an input reports if it is inaccessible. */
function isSameFile(input: string, { dev, ino }: Stats): boolean {
  try {
    const stats = statSync(input);
    return stats.dev === dev && stats.ino === ino;
  } catch {
    return false;
  }
}
