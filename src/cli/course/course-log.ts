// `keelson course log`: shows what the replicas of a run printed and sent, in columns.
import { Command, InvalidArgumentError } from "commander";
import { LOG_FILE, TRACE_FILE } from "../../course/log/index.ts";
import { paintFor, wantsColors, writeStderr, writeStdout } from "../../platform/terminal/index.ts";
import { ConfigError, existingFile, integer, listOf, type ValueParser } from "../flags.ts";
import { drawColumns } from "../lab/trace/columns/column-layout.ts";
import type { ColumnEntry } from "../lab/trace/columns/entries.ts";
import { entriesOf, type RecordedRun, readRun } from "../lab/trace/columns/recorded-run.ts";
import { filterEntries } from "../lab/trace/columns/selection.ts";

interface CourseLogOptions {
  readonly replica?: readonly string[];
  readonly type?: readonly string[];
  readonly from?: number;
  readonly to?: number;
  readonly trace?: string;
  readonly width?: number;
}

/** The command `keelson course log`. */
export function courseLogCommand(): Command {
  return new Command("log")
    .description(
      "Prints the output of all replicas in a test run in chronological order, with one column per replica. The " +
        `path can be a run directory, a merged log (${LOG_FILE}) or a trace (${TRACE_FILE}). Network messages are ` +
        "shown only if a trace is available.",
    )
    .argument("<path>", "run directory, merged log, or trace file")
    .option(
      "--replica <ids>",
      "show only these replicas, for example 0000,0001",
      listOf({ pattern: /^(?:[0-9A-Fa-f]{4}|n\d)$/, words: "ids of 4 hex digits, or nodes such as n0" }),
    )
    .option(
      "--type <types>",
      "show only these message and event types, for example put,append,kill,out,err",
      listOf({ pattern: /./, words: "message types, event types, out, err" }),
    )
    .option("--from <seconds>", "start time", seconds)
    .option("--to <seconds>", "end time", seconds)
    .option("--trace <file>", "trace file, if it is not in the run directory", existingFile)
    .option("--width <columns>", "output width (default: the terminal width, or 120)", integer({ from: 40, to: 1000 }))
    .addHelpText("after", HELP)
    .action((path: string, options: CourseLogOptions) => printLog(path, options));
}

const HELP = `
Symbols: ← received, → sent, ✗ lost, ! printed to stderr. Set NO_COLOR to disable colors.
#K36T is the start of a request's MID, t5 is term 5, and "refused" marks a negative reply.

Event types for --type: out and err (a replica's output), flood (dropped output), kill, crash,
restart, pause, resume, partition, heal, leader, remark, violation, probe and verdict.`;

async function printLog(path: string, options: CourseLogOptions): Promise<void> {
  const run = await readRun(path, { traceFile: options.trace });
  const replicas = chosenReplicas(run, options.replica);
  const { type: types, from: fromSeconds, to: toSeconds } = options;
  if (fromSeconds !== undefined && toSeconds !== undefined && fromSeconds > toSeconds) {
    throw new ConfigError(`--from ${fromSeconds} is after --to ${toSeconds}`);
  }
  const all = entriesOf(run, replicas);
  const entries = filterEntries(all, { replicas, types, fromSeconds, toSeconds });
  const colors = wantsColors(process.stdout, process.env);
  const paint = paintFor({ colors });
  const width = options.width ?? process.stdout.columns ?? 120;
  writeStdout(`${[...drawColumns(entries, { replicas, width, paint })].join("\n")}\n`, { colors });
  if (entries.length === 0)
    writeStderr(`keelson: nothing matches${types === undefined ? "" : availableTypesHint(run, all)}\n`);
  if (mayLackOutput(run, options)) writeStderr(`keelson: ${BUFFERING_HINT}\n`);
}

const BUFFERING_HINT =
  "no replica's standard output reached the log. Most languages buffer it, and lose the buffer when the replica is " +
  "killed; flush each line, as with print(..., flush=True) in Python, or print to standard error";

/** Whether the user expects printed lines, but none was recorded. In Maelstrom's protocol, that output is messages. */
function mayLackOutput({ lines, replicas }: RecordedRun, { type: types, from, to }: CourseLogOptions): boolean {
  const isMaelstrom = replicas.includes("n0");
  const isExcerpt = from !== undefined || to !== undefined || types?.includes("out") === false;
  if (lines === undefined || isMaelstrom || isExcerpt) return false;
  return lines.every(({ source }) => source !== "out");
}

function chosenReplicas({ replicas }: RecordedRun, requested: readonly string[] | undefined): readonly string[] {
  const chosen = requested?.map((id) => (replicas.includes(id) ? id : id.toUpperCase())) ?? replicas;
  const unknown = chosen.find((id) => !replicas.includes(id));
  if (unknown === undefined) return chosen;
  throw new ConfigError(`--replica ${unknown}: no such replica; the run has ${replicas.join(", ") || "no replicas"}`);
}

/** Lists the existing types, for a filter that matched none. */
function availableTypesHint({ trace }: RecordedRun, entries: readonly ColumnEntry[]): string {
  const kinds = [...new Set(entries.map(({ type }) => type))].sort();
  const noTraceHint = trace.length > 0 ? "" : "; messages are shown only when the run was traced";
  return `; this log has ${kinds.slice(0, 20).join(", ") || "nothing"}${noTraceHint}`;
}

/** Accepts a time in seconds. */
const seconds: ValueParser<number> = (text) => {
  const value = Number(text);
  if (text.trim() === "" || !(value >= 0 && value < Infinity))
    throw new InvalidArgumentError("Allowed: seconds, 0 or more.");
  return value;
};
