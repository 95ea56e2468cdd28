// `keelson playground`: a simulated cluster in the browser.
import { Command } from "commander";
import { existingFile } from "../../flags.ts";
import { manualPage } from "../../package.ts";
import { type PageFlags, showSite, withPageFlags } from "../../site/index.ts";

/** The command `keelson playground`. */
export function playgroundCommand(): Command {
  const command = new Command("playground")
    .description(
      "Opens a simulated cluster in the browser: watch it elect a leader, crash members, cut links, and go back in time.\n" +
        "Serves the page on this machine only, until you press Ctrl-C.",
    )
    .argument("[file]", "scenario file to open", existingFile);
  return withPageFlags(command)
    .addHelpText("after", `\nLessons, links and keys: ${manualPage("lab/playground")}`)
    .action(async (file: string | undefined, flags: PageFlags) =>
      showSite({ page: "index.html", files: file === undefined ? [] : [file], ...flags }),
    );
}
