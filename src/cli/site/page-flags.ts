// The flags of the commands that open a page.
import type { Command } from "commander";
import { integer } from "../flags.ts";

export interface PageFlags {
  readonly open: boolean;
  readonly port?: number;
}

/** Adds the --no-open and --port flags. Pass their values to `showSite`. */
export function withPageFlags(command: Command): Command {
  return command
    .option("--no-open", "print the address without opening the browser")
    .option("--port <port>", "port to listen on (default: any free port)", integer({ from: 1, to: 65_535 }));
}
