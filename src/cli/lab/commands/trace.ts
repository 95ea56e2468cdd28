// `keelson trace`: the parent of the commands that show, count and convert traces.
import { Command } from "commander";
import { manualPage } from "../../package.ts";

/** The command `keelson trace`, which only has subcommands. */
export function traceCommand(): Command {
  return new Command("trace")
    .description(
      "Displays, explains and converts traces. A trace records the events of a run as JSON Lines, plain or " +
        "gzipped. `keelson course` and `keelson simulate --trace FILE` write traces, and your own programs can use " +
        "the same format.",
    )
    .addHelpText("after", `\nFormat: ${manualPage("reference/trace-format")}`);
}
