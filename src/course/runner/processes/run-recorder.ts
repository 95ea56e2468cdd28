// The recorder of a run, which writes the merged log and the trace to the run's directory. Messages and
// output are recorded a little later (backlog.ts), but in their original order and with their original times.
import { rmSync, symlinkSync } from "node:fs";
import path from "node:path";
import { verdictText } from "../../../lab/analysis/index.ts";
import { type JsonValue, parseReplicaLine, type TraceEvent, type VerdictEvent } from "../../../lab/trace/index.ts";
import {
  FLUSH_INTERVAL_MS,
  GZIPPED_TRACE_FILE,
  type LogRole,
  logEventOf,
  type PrintedLine,
  RunLogWriter,
  TRACE_FILE,
  TraceFile,
} from "../../log/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { Backlog } from "./backlog.ts";
import type { LineProtocol } from "./line-protocol.ts";
import { StderrTraceFilter } from "./stderr-trace-filter.ts";

/** Without --trace, longer messages keep only their scalar fields: some replicas send their whole log each time. */
const BODY_BYTES_MAX = 2000;
const PLAIN_CHARACTERS_MAX = 200;
const PLAIN_DEPTH_MAX = 4;

/** Writes the log and trace files of one run. */
export class RunRecorder {
  readonly #log: RunLogWriter;
  readonly #trace: TraceFile;
  /** Writes the trace as often as the log, so that an interrupted run can be examined almost to its end. */
  readonly #traceTimer: NodeJS.Timeout;
  readonly #keepsAllBodies: boolean;
  readonly #notify: (event: TraceEvent) => void;
  readonly #traced: (event: TraceEvent) => void;
  readonly #lines: LineProtocol | undefined;
  readonly #errors = new Map<CourseAddress, StderrTraceFilter>();
  readonly #roleOf: (replica: CourseAddress) => LogRole;
  /** Replicas that print their own state. The trace omits the roles that the runner infers for them. */
  readonly #selfReporting = new Set<string>();
  /** Replicas whose kill or crash is in the trace, and that have not been restarted. */
  readonly #stopped = new Set<string>();
  readonly #backlog = new Backlog();
  #isProbing = false;

  /**
   * Opens the log and trace files. Throws a file system error if a file cannot be created.
   *
   * - `roleOf` returns a replica's current role.
   * - `notify` receives every event, including replica output.
   * - `traced` receives the events that are written to the trace.
   * - `lines` translates events to another protocol's terminology, in the files only.
   * - `traceFile` defaults to a file in `directory`.
   */
  constructor({
    directory,
    traceFile: requestedFile,
    roleOf,
    notify,
    traced,
    lines,
  }: {
    directory: string;
    traceFile: string | undefined;
    roleOf: (replica: CourseAddress) => LogRole;
    notify: (event: TraceEvent) => void;
    traced: (event: TraceEvent) => void;
    lines?: LineProtocol | undefined;
  }) {
    this.#roleOf = roleOf;
    this.#notify = notify;
    this.#traced = traced;
    this.#lines = lines;
    this.#keepsAllBodies = requestedFile !== undefined;
    this.#log = new RunLogWriter({ directory, divert: (line) => this.#traceLine(line) });
    for (const name of [TRACE_FILE, GZIPPED_TRACE_FILE]) rmSync(path.join(directory, name), { force: true });
    const traceFile = requestedFile ?? path.join(directory, TRACE_FILE);
    const traceInDirectory = path.join(directory, traceFile.endsWith(".gz") ? GZIPPED_TRACE_FILE : TRACE_FILE);
    this.#trace = new TraceFile(traceFile);
    // The link lets commands find the trace from the run's directory.
    if (path.resolve(traceFile) !== path.resolve(traceInDirectory))
      symlinkSync(path.resolve(traceFile), traceInDirectory);
    this.#traceTimer = setInterval(() => this.#trace.flush(), FLUSH_INTERVAL_MS).unref();
  }

  /** The error that stopped writing, if any. */
  get failure(): string | undefined {
    return this.#trace.failure ?? this.#log.failure;
  }

  /** Records a non-message event, such as a crash or a partition, in the log and the trace. */
  event(event: TraceEvent): void {
    this.#backlog.add(() => this.#recordEvent(event));
    // Any message can name a new leader. Other events are rare, and observers need the output that preceded them.
    if (event.type !== "state") this.flush();
  }

  /** Records a message or a client operation in the trace. */
  message(event: TraceEvent): void {
    // A message's translation depends on the protocol's current state, so it can't wait.
    const translated = this.#translate(event);
    this.#backlog.add(() => {
      this.#notify(event);
      this.#writeTranslated(event, translated);
    });
  }

  /** Records a replica's output. State lines go to the trace instead of the logs. */
  output({
    replica,
    stream,
    text,
    at,
  }: {
    replica: CourseAddress;
    stream: "stdout" | "stderr";
    text: string;
    at: number;
  }): void {
    const role = this.#roleOf(replica);
    this.#backlog.add(() => this.#log.output({ replica, role, stream, text, at }));
  }

  /** Passes everything that has been recorded so far to `notify` and `traced`. */
  flush(): void {
    this.#backlog.flush();
  }

  /**
   * Stops tracing replica output, because output during the probes must not affect the diagnosis. Logging continues.
   */
  beginProbes(): void {
    this.flush();
    this.#isProbing = true;
  }

  /** Flushes the output, ends the trace with the verdict if there is one, and closes the files. */
  close(verdict: VerdictEvent | undefined): void {
    this.flush();
    if (verdict !== undefined) this.#log.event({ type: "verdict", at: verdict.at, text: verdictText(verdict) });
    // Closing the log can still put a replica's unfinished line into the trace.
    this.#log.close();
    if (verdict !== undefined) this.message(verdict);
    this.flush();
    clearInterval(this.#traceTimer);
    this.#trace.close();
  }

  #recordEvent(event: TraceEvent): void {
    if (event.type === "kill" || event.type === "crash") this.#stopped.add(event.replica);
    if (event.type === "restart") this.#stopped.delete(event.replica);
    if (event.type === "crash") {
      this.#log.endOutput(event.replica, event.at);
      this.#write(...this.#stderrFilterFor(event.replica).takeLast());
    }
    this.#notify(event);
    if (event.type !== "state" || !this.#selfReporting.has(event.replica)) this.#write(event);
    const logEvent = logEventOf(this.#translate(event));
    if (logEvent !== undefined) this.#log.event(logEvent);
  }

  #write(...events: readonly TraceEvent[]): void {
    for (const event of events) this.#writeTranslated(event, this.#translate(event));
  }

  #writeTranslated(event: TraceEvent, translated: TraceEvent): void {
    const written = this.#trace.write(this.#truncateBody(translated));
    this.#traced(this.#lines === undefined ? written : this.#truncateBody(event));
  }

  #translate(event: TraceEvent): TraceEvent {
    return this.#lines?.translateEvent(event) ?? event;
  }

  #truncateBody(event: TraceEvent): TraceEvent {
    const isTooLong = !this.#keepsAllBodies && event.type === "send" && (event.bytes ?? 0) > BODY_BYTES_MAX;
    return isTooLong ? { ...event, body: withoutLargeFields(event.body ?? {}) } : event;
  }

  #stderrFilterFor(replica: CourseAddress): StderrTraceFilter {
    const errors = this.#errors.get(replica) ?? new StderrTraceFilter();
    this.#errors.set(replica, errors);
    return errors;
  }

  /** Passes a printed line to the trace. Returns true for a state line, which the logs omit. */
  #traceLine({ replica, stream, text, at }: PrintedLine): boolean {
    const line = parseReplicaLine(text, { replica, at });
    if (this.#isProbing) return line?.kind === "event";
    if (line?.kind === "error") {
      this.#write({
        type: "annotation",
        at,
        replica,
        topic: "trace",
        text: `ignored an invalid line: ${line.reason}`,
        detail: text,
      });
      return false;
    }
    if (line?.kind !== "event") {
      const printed = { type: "replica-output", at, replica, stream, text } as const;
      this.#notify(printed);
      if (stream === "stderr") this.#write(...this.#stderrFilterFor(replica).add(printed));
      return false;
    }
    // This line was printed before the replica died. Tracing it now would contradict the kill.
    if (this.#stopped.has(replica)) return true;
    if (line.event.type === "state") this.#selfReporting.add(replica);
    this.#notify(line.event);
    this.#write(line.event);
    return true;
  }
}

/**
 * Returns a copy of an object without arrays, long strings, and nested objects that remain large, such as a whole
 * store.
 */
function withoutLargeFields(object: JsonValue, depth = 1): JsonValue {
  const fields = Object.entries(object ?? {}).flatMap(([name, value]) => {
    if (typeof value === "string") return value.length > PLAIN_CHARACTERS_MAX ? [] : [[name, value]];
    if (typeof value !== "object" || value === null) return [[name, value]];
    if (Array.isArray(value) || depth === PLAIN_DEPTH_MAX) return [];
    const plain = withoutLargeFields(value, depth + 1);
    return JSON.stringify(plain).length > BODY_BYTES_MAX ? [] : [[name, plain]];
  });
  return Object.fromEntries(fields);
}
