// The entry point of the CLI. It loads only the requested command, and reports a usage error in one line.
//
// To add a command, such as `keelson course`:
// 1. Write course/course.ts, which exports `courseCommand(): Command`. The file is loaded only when its command runs,
//    so it may import heavy modules. Importing it must not start anything.
// 2. Add an entry to command-groups.ts, or to db/command-list.ts if the command talks to a cluster. A command such as
//    `keelson course log` is an entry of its parent's `subcommands`.
// 3. Parse flag values with commander's `.choices()` or the parsers of flags.ts. For a mistake that shows only later,
//    such as mutually exclusive flags, throw ConfigError. Lower layers throw their own kinds of UsageError.
// 4. Set `process.exitCode`, because `process.exit` can cut the output short. 0 is success, 1 a failed job or a system
//    error such as a full disk, 2 a UsageError, and 3 a bug in Keelson.
// 5. Write results to stdout, and progress and warnings to stderr. A closed stdout exits the process, unless the
//    command opts out (closed-output.ts).
import { CommanderError } from "commander";
import { isSystemError, printable, stackOf, UsageError } from "../base/index.ts";
import { InputError } from "../platform/input/index.ts";
import { writeStderr, writeStdout } from "../platform/terminal/index.ts";
import { exitWhenOutputIsClosed } from "./closed-output.ts";
import { COMMAND_GROUPS } from "./command-groups.ts";
import { moveGlobalFlags, withBooleanValues } from "./db/leading-flags.ts";
import { exitOnUnhandledSignals } from "./init-signals.ts";
import { programFor } from "./program.ts";

await main(process.argv.slice(2));

/** Runs the command that `args` name; sets the exit status, never throws. */
async function main(args: readonly string[]): Promise<void> {
  exitOnUnhandledSignals();
  exitWhenOutputIsClosed();
  let words = args;
  try {
    words = normalizeArguments(args);
    const program = await programFor(words);
    await program.parseAsync(words, { from: "user" });
    if (!process.exitCode) import.meta.saveCode?.();
  } catch (error) {
    reportError(error);
  }
  if (process.exitCode) writeFailureOutput(words[0]);
}

function writeFailureOutput(command: string | undefined): void {
  const entry = COMMAND_GROUPS.flatMap(({ entries }) => entries).find(({ name }) => name === command);
  if (entry?.failureOutput === undefined || process.stdout.isTTY) return;
  // The failure may be a full disk, and has already been reported.
  process.stdout.removeAllListeners("error").on("error", () => {});
  writeStdout(entry.failureOutput);
}

/** Rewrites `help X` as `X --help`. Otherwise, gives boolean flags a value and moves global flags after the command. */
function normalizeArguments(args: readonly string[]): string[] {
  if (args[0] === "help") return [...args.slice(1), "--help"];
  return [...moveGlobalFlags(withBooleanValues(args))];
}

function reportError(error: unknown): void {
  if (error instanceof CommanderError) {
    process.exitCode = error.exitCode === 0 ? 0 : 2;
  } else if (error instanceof UsageError) {
    writeStderr(`keelson: ${error.message}\n`);
    process.exitCode = 2;
  } else if (error instanceof InputError) {
    // Commands report unreadable files themselves, so this is standard input.
    writeStderr(`keelson: cannot read standard input: ${error.message}\n`);
    process.exitCode = 2;
  } else if (isSystemError(error)) {
    writeStderr(`keelson: ${printable(error.message)}\n`);
    process.exitCode = 1;
  } else {
    const trace = stackOf(error);
    writeStderr(`keelson: a bug in keelson, please report it:\n${trace}\n`);
    process.exitCode = 3;
  }
}
