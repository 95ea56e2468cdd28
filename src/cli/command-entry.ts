// Describes a lazily loaded CLI command.
import type { Command } from "commander";

export interface CommandEntry {
  readonly name: string;
  readonly aliases?: readonly string[];
  /** One line for the list of commands. */
  readonly summary: string;
  readonly load: () => Promise<Command>;
  readonly subcommands?: readonly CommandEntry[];
}
