// The tree of commands for commander. Only the requested command is loaded.
import { Command } from "commander";
import { printable } from "../base/index.ts";
import { writeStderr } from "../platform/terminal/index.ts";
import type { CommandEntry } from "./command-entry.ts";
import { COMMAND_GROUPS } from "./command-groups.ts";
import { ConfigError } from "./flags.ts";
import { packageVersion } from "./package.ts";
import { unexpandedPaths, usageError } from "./usage-errors.ts";

/**
 * Builds the commander program for these arguments. Parsing throws ConfigError for a usage error, and CommanderError
 * after printing help or the version.
 */
export async function programFor(words: readonly string[]): Promise<Command> {
  const program = new Command("keelson")
    .description(
      "A distributed key-value store that implements the etcd v3 API, with a deterministic simulator and a test " +
        "runner for Raft implementations.",
    )
    .version(packageVersion(), "--version", "print the version")
    .addHelpText("after", "\nRun keelson <command> --help for the flags of a command.")
    .hook("preAction", (_, command) => {
      for (const warning of unexpandedPaths(command)) writeStderr(`keelson: warning: ${printable(warning)}\n`);
    });
  for (const { heading, entries } of COMMAND_GROUPS) await addCommands(program, { entries, words, heading });
  configureCommand(program);
  return program;
}

/** Adds the commands to `parent`. Only the command named by `words[0]` is loaded; the others are stubs for the help. */
async function addCommands(
  parent: Command,
  {
    entries,
    words,
    heading,
  }: { readonly entries: readonly CommandEntry[]; readonly words: readonly string[]; readonly heading?: string },
): Promise<void> {
  for (const entry of entries) {
    const isRequested = [entry.name, ...(entry.aliases ?? [])].includes(words[0] ?? "");
    const command = isRequested ? await entry.load() : new Command(entry.name);
    command.summary(entry.summary);
    if (heading !== undefined) command.helpGroup(heading);
    if (isRequested) await addCommands(command, { entries: entry.subcommands ?? [], words: words.slice(1) });
    parent.addCommand(command);
  }
}

/**
 * Configures `command` and its subcommands to throw instead of printing and exiting, and to scope flags by position:
 * `--replica` after `course log` belongs to `log`, not to `course`. A missing description defaults to the summary.
 */
function configureCommand(command: Command): void {
  if (command.description() === "")
    command.description(`${command.summary().replace(/^./, (first) => first.toUpperCase())}.`);
  command.enablePositionalOptions();
  command.helpCommand(false).configureOutput({ outputError: () => {} });
  command.exitOverride((error) => {
    if (error.exitCode === 0 || error.code === "commander.help") throw error;
    throw new ConfigError(usageError(error, command));
  });
  for (const child of command.commands) configureCommand(child);
}
