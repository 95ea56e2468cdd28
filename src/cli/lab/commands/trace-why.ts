// `keelson trace why`: explains a run, or a moment of it, in words.
import { Command } from "commander";
import { Recording } from "../../../lab/explain/index.ts";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { ConfigError, integer } from "../../flags.ts";
import { explainRun, momentText } from "../trace/explained.ts";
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
      "Explains a run in plain English. By default, reports whether the run passed and, if it failed, the cause, " +
        "the evidence in the trace and a suggested fix. With --at or --event, explains the cluster's state at that " +
        "moment and the surrounding events.",
    )
    .argument("<file>", "trace file (plain or gzipped), run directory, or - for standard input")
    .option("--at <time>", "explain the state at this time, for example 12.5 (seconds) or 800ms", time)
    .option("--event <number>", "explain this event", integer({ from: 1, to: Number.MAX_SAFE_INTEGER }))
    .option("--member <id>", "explain why this member is the leader, a follower or down (default: the leader)")
    .addHelpText("after", HELP)
    .action(async (file: string, options: TraceWhyOptions) => {
      writeStdout(`${await explain(file, options)}\n`);
    });
}

const HELP = `
Examples:
  keelson trace why runs/advanced-4-6/trace.jsonl        explain why a replica failed
  keelson trace why t.jsonl --at 8.158 --member n3       explain why n3 is the leader at that time

Exit status: 0 explained, 2 invalid flags or trace, 3 the responses are too expensive to check
here, so use keelson check`;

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
  if (at === undefined && event === undefined && member === undefined) {
    const { text, isComplete } = explainRun(recording);
    if (!isComplete) process.exitCode = 3;
    return text;
  }
  const moment = event ?? recording.eventAt(at ?? recording.endMs);
  return momentText(recording, { event: moment, replica: member, withEvent: event !== undefined });
}
