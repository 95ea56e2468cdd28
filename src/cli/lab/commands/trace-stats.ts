// `keelson trace stats`: counts what happened in a run.
import { Command } from "commander";
import { printable, printableCopy } from "../../../base/index.ts";
import { StatisticsCounter } from "../../../lab/analysis/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { readTrace } from "../trace/open-trace.ts";
import { formatStatistics } from "../trace/statistics-text.ts";

/** The command `keelson trace stats`. */
export function traceStatsCommand(): Command {
  return new Command("stats")
    .description(
      "Summarizes a trace: events by type, messages by type and link, losses by cause, elections and leaders, and the\n" +
        "results and latencies of client operations.",
    )
    .argument("<file>", "trace file (plain or gzipped), run directory, or - for standard input")
    .option("--json", "print one JSON object", false)
    .action(async (file: string, { json }: { readonly json: boolean }) => {
      const counter = new StatisticsCounter();
      for await (const items of readTrace(file)) {
        for (const item of items) if (item.kind === "event") counter.add(item.event, item.number);
      }
      const statistics = counter.summarize();
      writeStdout(
        `${json ? JSON.stringify(statistics, undefined, 2) : formatStatistics(printableCopy(statistics, printable))}\n`,
      );
    });
}
