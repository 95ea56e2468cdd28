// `keelson trace html`: saves a trace with its viewer as one HTML file.
import path from "node:path";
import { Command } from "commander";
import { messageOf } from "../../../base/index.ts";
import { readBytes } from "../../../platform/input/index.ts";
import { writeStderr } from "../../../platform/terminal/index.ts";
import { ConfigError } from "../../flags.ts";
import { requireOutput } from "../../output-file.ts";
import { manualPage } from "../../package.ts";
import { writePage } from "../../site/index.ts";
import { readTrace, resolveTracePath } from "../trace/open-trace.ts";

/** The page holds the trace gzipped, so the file may be larger than a string. Node reads at most 2 GiB at once. */
const TRACE_BYTES_MAX = 2 ** 31 - 2;

/** The command `keelson trace html`. */
export function traceHtmlCommand(): Command {
  return new Command("html")
    .description(
      "Writes a trace and the trace viewer to a single HTML file, for example to attach to a bug report. The " +
        "file opens in a browser without a server, and makes no network requests.",
    )
    .argument("<file>", "trace file (plain or gzipped) or run directory", resolveTracePath)
    .requiredOption("-o, --out <file>", "output file")
    .addHelpText("after", `\nDocumentation: ${manualPage("lab/viewer")}`)
    .action(async (file: string, { out }: { readonly out: string }) => {
      requireOutput(out, { flag: "--out", kinds: ["an HTML page"], inputs: [file] });
      // Reject a file that is not a trace. If the trace is corrupt later on, the page shows the intact part.
      for await (const _ of readTrace(file)) break;
      const name = path.basename(file);
      const bytes = await writePage({ name, kind: "trace", content: readTraceBytes(file), file: out, flag: "--out" });
      writeStderr(`keelson: wrote ${out} (${(bytes / 1024).toFixed(0)} KiB)\n`);
    });
}

function readTraceBytes(file: string): Buffer {
  try {
    return readBytes(file, { bytesMax: TRACE_BYTES_MAX });
  } catch (error) {
    throw new ConfigError(`${file}: ${messageOf(error)}`);
  }
}
