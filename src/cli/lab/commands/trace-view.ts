// `keelson trace view`: opens traces in the browser.
import { Command } from "commander";
import { manualPage } from "../../package.ts";
import { type PageFlags, showSite, withPageFlags } from "../../site/index.ts";
import { traceAt } from "../trace/open-trace.ts";

/** The command `keelson trace view`. */
export function traceViewCommand(): Command {
  const command = new Command("view")
    .description(
      "Opens traces in the browser: who led when, every message, the logs at any moment, and why things happened.\n" +
        "Serves them on this machine only, until you press Ctrl-C.",
    )
    .argument(
      "<files...>",
      "trace files, plain or gzipped, or directories of runs",
      (file, before: readonly string[] = []) => [...before, traceAt(file)],
    );
  return withPageFlags(command)
    .addHelpText("after", `\nKeys and parts of the page: ${manualPage("lab/viewer")}`)
    .action(async (files: readonly string[], flags: PageFlags) => showSite({ page: "trace.html", files, ...flags }));
}
