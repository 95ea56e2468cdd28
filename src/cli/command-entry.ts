// Describes a lazily loaded CLI command.
import type { Command } from "commander";

export interface CommandEntry {
  readonly name: string;
  readonly aliases?: readonly string[];
  /** One line for the list of commands. */
  readonly summary: string;
  readonly load: () => Promise<Command>;
  /**
   * Ends standard output if the command fails for any reason, including invalid flags. The next command of a pipeline
   * sees no exit status, and could otherwise mistake the output for a complete result.
   */
  readonly failureOutput?: string;
  readonly subcommands?: readonly CommandEntry[];
}
