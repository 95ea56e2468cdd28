// `keelson trace`: the parent of the commands that show, count and convert traces.
import { Command } from "commander";
import { manualPage } from "../../package.ts";

/** The command `keelson trace`, which only has subcommands. */
export function traceCommand(): Command {
  return new Command("trace")
    .description(
      "Prints, summarizes and converts traces. A trace records the events of a run as JSON lines, plain or gzipped.\n" +
        "`keelson course` and `keelson simulate --trace FILE` write traces; other programs can, too.",
    )
    .addHelpText("after", `\nFormat: ${manualPage("reference/trace-format")}`);
}
