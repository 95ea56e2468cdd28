// The command line program. It loads only the requested command, and prints a user's mistake as one line.
//
// To add a command, such as `keelson course`:
// 1. Write src/cli/course/course.ts with one export, `courseCommand(): Command`, a commander command that has its summary,
//    description, arguments, options and an `.action(async (...) => { ... })`. Heavy modules may be imported statically there:
//    the file is loaded only when its command runs. The tests of a command may import it without starting anything.
// 2. Add an entry to a list in command-groups.ts, or in db/commands.ts if it talks to a cluster; `keelson course log` is an entry of its parent's `subcommands`.
// 3. Flag values are parsed by commander's `.choices()` or the parsers of flags.ts: `.option("--jobs <count>", "…", integer({ from: 1, to: 64 }), 1)`.
//    A mistake that shows only later (two flags that exclude each other, a bad config) is `throw new ConfigError("one line")`.
// 4. Exit status: 0 all is well, 1 the job ran and found failures (`process.exitCode = 1`, never `process.exit`, which can cut the
//    output short), 2 a mistake in flags, values or a config, 3 a bug in Keelson. A system error, such as a full disk, is one line and 1.
// 5. Results go to stdout, progress and warnings to stderr.
import { CommanderError } from "commander";
import { isSystemError, printable, stackOf } from "../base/index.ts";
import { InputError } from "../platform/input/index.ts";
import { writeStderr } from "../platform/terminal/index.ts";
import { withBooleanValues, withFlagsBehind } from "./db/leading-flags.ts";
import { ConfigError } from "./flags.ts";
import { exitOnUnhandledSignals } from "./init-signals.ts";
import { programFor } from "./program.ts";

await main(process.argv.slice(2));

/** Runs the command that `args` name; sets the exit status, never throws. */
async function main(args: readonly string[]): Promise<void> {
  exitOnUnhandledSignals();
  endQuietlyWhenOutputIsClosed();
  try {
    const words = args[0] === "help" ? [...args.slice(1), "--help"] : [...withFlagsBehind(withBooleanValues(args))];
    const program = await programFor(words);
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    reportError(error);
  }
}

function reportError(error: unknown): void {
  if (error instanceof CommanderError) {
    process.exitCode = error.exitCode === 0 ? 0 : 2;
  } else if (error instanceof ConfigError) {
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

/** `keelson … | head` closes the pipe early: that is no error, and changes no exit status. */
function endQuietlyWhenOutputIsClosed(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code === "EPIPE") process.exit();
    throw error;
  });
}
