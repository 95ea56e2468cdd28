// `keelson trace export`: converts a trace for other tools.
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { Command } from "commander";
import { messageOf, printableLines } from "../../../base/index.ts";
import {
  type Exporter,
  MermaidExporter,
  PerfettoExporter,
  SHIVIZ_EXPRESSION,
  ShivizExporter,
} from "../../../lab/analysis/index.ts";
import { ConfigError, integer } from "../../flags.ts";
import { requireOutput } from "../../output-file.ts";
import { addFilterOptions, type FilterOptions, filterOf } from "../trace/flags.ts";
import { selectedEvents } from "../trace/selected-events.ts";

interface TraceExportOptions extends FilterOptions {
  readonly mermaid?: true;
  readonly perfetto?: true;
  readonly shiviz?: true;
  readonly out?: string;
  readonly max?: number;
}

const EXPORT_KINDS = ["a Mermaid diagram", "a Perfetto export", "a ShiViz log"] as const;
const MERMAID_MESSAGES_MAX = 200;
const SHIVIZ_EVENTS_MAX = 5000;
const CHUNK_CHARACTERS = 256 * 1024;

/** The command `keelson trace export`. */
export function traceExportCommand(): Command {
  const command = new Command("export")
    .description(
      "Converts a trace to a Mermaid sequence diagram, to JSON for ui.perfetto.dev and chrome://tracing, or to a ShiViz\n" +
        "log with vector clocks.",
    )
    .argument("<file>", "trace file (plain or gzipped), run directory, or - for standard input")
    .option("--mermaid", "write a Mermaid sequence diagram, which works best for a short time range")
    .option(
      "--perfetto",
      "write Trace Event Format: nodes as processes, roles and operations as slices, messages as arrows",
    )
    .option("--shiviz", "write a ShiViz log")
    .option("-o, --out <file>", "output file (default: standard output)");
  return addFilterOptions(command)
    .option(
      "--max <count>",
      `maximum number of messages (--mermaid, default ${MERMAID_MESSAGES_MAX}) or events (--shiviz, default ${SHIVIZ_EVENTS_MAX})`,
      integer({ from: 1, to: 1_000_000 }),
    )
    .addHelpText(
      "after",
      `\nWithout --all, heartbeats, timer starts and write starts are omitted; --perfetto always includes them.
Regular expression for ShiViz: ${SHIVIZ_EXPRESSION}`,
    )
    .action(async (file: string, options: TraceExportOptions) => runExport(file, options));
}

async function runExport(file: string, options: TraceExportOptions): Promise<void> {
  const exporter = exporterFor(options);
  if (options.out !== undefined) requireOutput(options.out, { flag: "--out", kinds: EXPORT_KINDS, inputs: [file] });
  const filter = filterOf({ ...options, all: options.all || options.perfetto === true });
  // Buffer the formats that can fail on a size limit, so that a failure leaves no partial output.
  const charactersMax = options.perfetto === true ? CHUNK_CHARACTERS : Number.POSITIVE_INFINITY;
  const chunks = exportChunks(selectedEvents(file, filter), { exporter, charactersMax });
  const first = await chunks.next();
  const output = options.out === undefined ? process.stdout : await openOutput(options.out);
  for (let chunk = first; !chunk.done; chunk = await chunks.next()) {
    if (!output.write(printableLines(chunk.value))) await once(output, "drain");
  }
  if (output === process.stdout) return;
  output.end();
  await once(output, "finish");
}

function exporterFor({ mermaid, perfetto, shiviz, max }: TraceExportOptions): Exporter {
  const formatCount = [mermaid, perfetto, shiviz].filter((one) => one === true).length;
  if (formatCount !== 1) throw new ConfigError("choose one format: --mermaid, --perfetto or --shiviz");
  if (mermaid === true) return new MermaidExporter({ messagesMax: max ?? MERMAID_MESSAGES_MAX });
  if (shiviz === true) return new ShivizExporter({ eventsMax: max ?? SHIVIZ_EVENTS_MAX });
  if (max !== undefined) throw new ConfigError("--max does not apply to --perfetto, which has no limit");
  return new PerfettoExporter();
}

async function* exportChunks(
  events: ReturnType<typeof selectedEvents>,
  { exporter, charactersMax }: { readonly exporter: Exporter; readonly charactersMax: number },
): AsyncGenerator<string, void, undefined> {
  let pending = "";
  for await (const selected of events) {
    pending += exporter.add(selected);
    if (pending.length < charactersMax) continue;
    yield pending;
    pending = "";
  }
  yield pending + exporter.end();
}

async function openOutput(file: string): Promise<NodeJS.WritableStream> {
  const output = createWriteStream(file);
  try {
    await once(output, "open");
  } catch (error) {
    throw new ConfigError(`--out ${file}: ${messageOf(error)}`);
  }
  return output;
}
