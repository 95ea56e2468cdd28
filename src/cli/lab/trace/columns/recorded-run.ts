// The reader of a course run's merged log and trace, for the column view.
import { existsSync, statSync } from "node:fs";
import path from "node:path";
import {
  GZIPPED_TRACE_FILE,
  LOG_FILE,
  LOG_HEADER,
  type LogLine,
  logEventOf,
  parseLogLine,
  TRACE_FILE,
} from "../../../../course/log/index.ts";
import { RunState, type TraceEvent } from "../../../../lab/trace/index.ts";
import { InputError, readTextFile } from "../../../../platform/input/index.ts";
import { ConfigError } from "../../../flags.ts";
import { readTrace } from "../open-trace.ts";
import { type ColumnEntry, entryOfLine } from "./entries.ts";
import { EventRows } from "./event-rows.ts";

/** The contents of a run's files. */
export interface RecordedRun {
  readonly replicas: readonly string[];
  /** Undefined without a merged log. */
  readonly lines: readonly LogLine[] | undefined;
  /** Empty without a trace. */
  readonly trace: readonly TraceEvent[];
}

/**
 * Reads a run's directory, a merged log or a trace. `traceFile` names a trace that is elsewhere. Throws ConfigError,
 * which names the file and what is wrong with it.
 */
export async function readRun(
  runPath: string,
  { traceFile }: { readonly traceFile?: string | undefined } = {},
): Promise<RecordedRun> {
  const files = findRunFiles(runPath, traceFile);
  const lines = files.log === undefined ? undefined : readLog(files.log);
  const trace = files.trace === undefined ? [] : await readEvents(files.trace);
  const traceReplicas = trace.flatMap((event) => (event.type === "run" ? event.replicas : []));
  const logReplicas = (lines ?? []).flatMap(({ replica }) => replica ?? []);
  return { replicas: [...new Set([...traceReplicas, ...logReplicas])].sort(), lines, trace };
}

/**
 * All entries of a run in order of time. Messages come from the trace; everything else from the log, or from the trace
 * if there is no log.
 */
export function entriesOf(
  { lines, trace }: Omit<RecordedRun, "replicas">,
  columns: readonly string[],
): readonly ColumnEntry[] {
  const state = new RunState();
  const rows = new EventRows({ columns, state });
  const entries: ColumnEntry[] = [];
  for (const event of trace) {
    state.apply(event);
    if (isMessage(event) || (lines === undefined && isLogged(event))) entries.push(...rows.add(event));
  }
  const logEntries = (lines ?? []).map(entryOfLine);
  return [...entries, ...rows.end(), ...logEntries].sort((left, right) => left.at - right.at);
}

function isMessage({ type }: TraceEvent): boolean {
  return type === "send" || type === "deliver" || type === "drop";
}

/** Whether the runner writes the event to the merged log. */
function isLogged(event: TraceEvent): boolean {
  return event.type === "replica-output" || logEventOf(event) !== undefined;
}

function findRunFiles(
  runPath: string,
  traceFile: string | undefined,
): { readonly log?: string | undefined; readonly trace?: string | undefined } {
  if (!existsSync(runPath)) throw new ConfigError(`${runPath}: no such file or directory`);
  if (!statSync(runPath).isDirectory()) {
    const isTrace = traceFile === undefined && readRunFile(runPath).trimStart().startsWith("{");
    return isTrace ? { trace: runPath } : { log: runPath, trace: traceFile };
  }
  const [log, trace, gzippedTrace] = [LOG_FILE, TRACE_FILE, GZIPPED_TRACE_FILE].map((name) => {
    const file = path.join(runPath, name);
    return existsSync(file) ? file : undefined;
  });
  const files = { log, trace: traceFile ?? trace ?? gzippedTrace };
  if (files.log !== undefined || files.trace !== undefined) return files;
  throw new ConfigError(`${runPath}: holds neither ${LOG_FILE} nor ${TRACE_FILE}`);
}

function readLog(file: string): readonly LogLine[] {
  const [heading, ...lines] = readRunFile(file).split("\n");
  if (heading !== LOG_HEADER) {
    throw new ConfigError(`${file}:1: not a merged log: the first line must be "${LOG_HEADER}"`);
  }
  return lines.flatMap((line, index) => {
    const parsed = parseLogLine(line);
    if (parsed !== undefined) return [parsed];
    // A run that was killed may have left half a line at the end.
    if (line === "" || index === lines.length - 1) return [];
    throw new ConfigError(`${file}:${index + 2}: not a line of a merged log`);
  });
}

function readRunFile(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw error instanceof InputError ? new ConfigError(`${file}: ${error.message}`) : error;
  }
}

async function readEvents(file: string): Promise<readonly TraceEvent[]> {
  const events: TraceEvent[] = [];
  for await (const items of readTrace(file)) {
    for (const item of items) if (item.kind === "event") events.push(item.event);
  }
  return events;
}
