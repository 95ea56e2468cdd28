// `keelson trace why`: explains a run, or a moment of it, in words.
import { Command } from "commander";
import { Recording } from "../../../lab/explain/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { ConfigError, integer } from "../../flags.ts";
import { momentText, runText } from "../trace/explained.ts";
import { time } from "../trace/flags.ts";
import { readTrace } from "../trace/open-trace.ts";
import { requireNodes } from "../trace/selected-events.ts";

interface TraceWhyOptions {
  readonly at?: number;
  readonly event?: number;
  readonly member?: string;
}

/** The command `keelson trace why`. */
export function traceWhyCommand(): Command {
  return new Command("why")
    .description(
      "Explains a run in words. Without options: whether it passed, what failed it, what the trace proves about that,\n" +
        "and what to change. With --at or --event: what is going on at that moment, what happens around it, and why.",
    )
    .argument("<file>", "trace file, plain or gzipped, or the directory of a run; - for standard input")
    .option("--at <time>", "explain this time, for example 12.5 (seconds) or 800ms", time)
    .option("--event <number>", "explain this event", integer({ from: 1, to: Number.MAX_SAFE_INTEGER }))
    .option("--member <id>", "say why this member leads, follows or is down (default: the leader)")
    .addHelpText("after", HELP)
    .action(async (file: string, options: TraceWhyOptions) => {
      writeStdout(`${await explain(file, options)}\n`);
    });
}

const HELP = `
Examples:
  keelson trace why runs/advanced-4-6/trace.jsonl        say why a replica failed
  keelson trace why t.jsonl --at 8.158 --member n3       say why n3 leads at that time`;

async function explain(file: string, { at, event, member }: TraceWhyOptions): Promise<string> {
  if (at !== undefined && event !== undefined) throw new ConfigError("give --at or --event, not both");
  const recording = new Recording();
  for await (const items of readTrace(file)) {
    for (const item of items) if (item.kind === "event") recording.add(item.event);
  }
  requireNodes(member === undefined ? undefined : [member], recording.replicas, "--member");
  if (event !== undefined && event > recording.eventCount) {
    throw new ConfigError(`--event ${event}: the trace has ${recording.eventCount} events`);
  }
  if (at === undefined && event === undefined && member === undefined) return runText(recording);
  const moment = event ?? recording.eventAt(at ?? recording.endMs);
  return momentText(recording, { event: moment, replica: member, withEvent: event !== undefined });
}
