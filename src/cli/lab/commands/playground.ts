// `keelson playground`: a simulated cluster in the browser.
import { Command } from "commander";
import { existingFile } from "../../flags.ts";
import { manualPage } from "../../package.ts";
import { type PageFlags, showSite, withPageFlags } from "../../site/index.ts";
import { rejectWrongKind } from "../wrong-kind.ts";

/** The command `keelson playground`. */
export function playgroundCommand(): Command {
  const command = new Command("playground")
    .description(
      "Opens a simulated cluster in the browser, where you can watch leader elections, crash members, partition " +
        "the network and rewind time. The page is served only to this machine, until you press Ctrl-C.",
    )
    .argument("[file]", "scenario file to open", existingFile);
  return withPageFlags(command)
    .addHelpText("after", `\nDocumentation: ${manualPage("lab/playground")}`)
    .action(async (file: string | undefined, flags: PageFlags) => {
      if (file !== undefined) rejectWrongKind(file, { noun: "a scenario", kinds: ["scenario"] });
      await showSite({ page: "index.html", files: file === undefined ? [] : [file], ...flags });
    });
}
