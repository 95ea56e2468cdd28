// `keelson trace view`: opens traces in the browser.
import { Command } from "commander";
import { manualPage } from "../../package.ts";
import { type PageFlags, showSite, withPageFlags } from "../../site/index.ts";
import { resolveTracePath } from "../trace/open-trace.ts";
import { rejectWrongKind } from "../wrong-kind.ts";

/** The command `keelson trace view`. */
export function traceViewCommand(): Command {
  const command = new Command("view")
    .description(
      "Opens traces in the trace viewer, which shows leadership changes, messages, logs and the causes of " +
        "events. The viewer is served only to this machine, until you press Ctrl-C.",
    )
    .argument(
      "<files...>",
      "trace files (plain or gzipped) or run directories",
      (file, before: readonly string[] = []) => [...before, resolveTracePath(file)],
    );
  return withPageFlags(command)
    .addHelpText("after", `\nDocumentation: ${manualPage("lab/viewer")}`)
    .action(async (files: readonly string[], flags: PageFlags) => {
      // Among several files, the viewer's list names those that are not traces.
      if (files.length === 1) rejectWrongKind(files[0] ?? "", { noun: "a trace", kinds: ["trace"] });
      await showSite({ page: "trace.html", files, ...flags });
    });
}
