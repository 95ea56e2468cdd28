// `keelson trace print`: shows a trace in columns, one for each node.
import { Command } from "commander";
import { wantsColors, writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { integer } from "../../flags.ts";
import { addFilterOptions, type FilterOptions, filterOf } from "../trace/flags.ts";
import { printTrace } from "../trace/print.ts";

interface TracePrintOptions extends FilterOptions {
  readonly around?: number;
  readonly context: number;
  readonly width?: number;
}

const parseEventNumber = integer({ from: 1, to: Number.MAX_SAFE_INTEGER });

/** The command `keelson trace print`. */
export function tracePrintCommand(): Command {
  const command = new Command("print")
    .description("Prints a trace in chronological order, with one column per replica and one for the clients.")
    .argument("<file>", "trace file (plain or gzipped), run directory, or - for standard input");
  return addFilterOptions(command)
    .option("--around <event>", "show the event with this number and the surrounding events", parseEventNumber)
    .option(
      "--context <count>",
      "number of events to show before and after the --around event",
      integer({ from: 0, to: 100_000 }),
      20,
    )
    .option("--width <columns>", "output width (default: the terminal width, or 160)", integer({ from: 40, to: 1000 }))
    .addHelpText("after", HELP)
    .action(async (file: string, options: TracePrintOptions) => runPrint(file, options));
}

const HELP = `
Symbols: → sent, ← received, ✗ lost, ⏱ timer, ! error, ♥12 twelve heartbeats omitted before this line.
#K36T is the start of a request's MID, t5 is term 5, and "refused" marks a negative reply.
Long keys are abbreviated, but --key needs the full key, which you can find in the trace file.
Each line starts with an event number that you can pass to --around. On a terminal, leaders are green, candidates and
paused replicas are yellow, and stopped replicas are dimmed. Set NO_COLOR to disable colors.`;

async function runPrint(file: string, options: TracePrintOptions): Promise<void> {
  const { around, context } = options;
  const colors = wantsColors(process.stdout, process.env);
  const { events, printed } = await printTrace(file, {
    filter: filterOf(options),
    around: around === undefined ? undefined : { number: around, context },
    width: options.width ?? process.stdout.columns ?? 160,
    colors,
    output: {
      write: (text) => writeStdout(text, { colors }),
      once: (event, listener) => process.stdout.once(event, listener),
    },
  });
  if (printed === 0) writeStderr(`keelson: nothing matches among ${events} events\n`);
}
