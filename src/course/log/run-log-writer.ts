// Writes a run's logs: one merged file in chronological order, and one file per replica with its raw output.

import { closeSync, mkdirSync, openSync, readdirSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { LineSplitter } from "./line-splitter.ts";
import { formatLogLine, LOG_HEADER, type LogLine, type LogRole, type LogSource } from "./log-line.ts";
import { DEFAULT_OUTPUT_LIMITS, OutputLimiter, type OutputLimits } from "./output-limiter.ts";
import { type LogEvent, toLogLine } from "./runner-events.ts";

/** The merged log's name in a run's directory. */
export const LOG_FILE = "run.log";

/** The name of the optional trace file in a run's directory. */
export const TRACE_FILE = "trace.jsonl";

/** The name of a gzipped trace. */
export const GZIPPED_TRACE_FILE = `${TRACE_FILE}.gz`;

/** A decoded chunk of a replica's output. It may begin and end inside a line. */
export interface OutputChunk {
  readonly replica: string;
  readonly role: LogRole;
  readonly stream: "stdout" | "stderr";
  readonly text: string;
  /** In ms since the run began. */
  readonly at: number;
}

/** A complete line of a replica's output. */
export interface PrintedLine {
  readonly replica: string;
  readonly stream: "stdout" | "stderr";
  readonly text: string;
  /** In ms since the run began. */
  readonly at: number;
}

/** Matches the log file name of a replica or a Maelstrom node. */
export const REPLICA_LOG = /^(?:[0-9A-F]{4}|n[0-4])\.log$/;

/** Lines wait in memory for at most this long. */
export const FLUSH_INTERVAL_MS = 200;
const FLUSH_CHARACTERS = 64 * 1024;

/**
 * The logs of one run. Only the constructor throws: after a disk error, writing stops and `failure` has the reason.
 * Each replica's output is rate-limited, and the log counts the omitted lines.
 */
export class RunLogWriter {
  readonly #directory: string;
  readonly #limits: OutputLimits;
  readonly #divert: (line: PrintedLine) => boolean;
  readonly #merged: BufferedFile;
  readonly #replicas = new Map<string, ReplicaLog>();
  readonly #timer: NodeJS.Timeout;
  #lastAt = 0;
  #lastLeader: string | undefined;
  #failure: string | undefined;

  /**
   * Creates `directory` if necessary. Throws a file system error if the directory or the merged log cannot be created.
   * Lines for which `divert` returns true are handled by the caller and are not logged.
   */
  constructor({
    directory,
    limits = DEFAULT_OUTPUT_LIMITS,
    divert = () => false,
  }: {
    directory: string;
    limits?: OutputLimits;
    divert?: (line: PrintedLine) => boolean;
  }) {
    mkdirSync(directory, { recursive: true });
    // Delete old replica logs, because a replica that prints nothing would not overwrite its log.
    for (const file of readdirSync(directory)) if (REPLICA_LOG.test(file)) rmSync(join(directory, file));
    this.#directory = directory;
    this.#limits = limits;
    this.#divert = divert;
    this.#merged = new BufferedFile(join(directory, LOG_FILE));
    this.#merged.append(LOG_HEADER);
    this.#timer = setInterval(() => this.flush(), FLUSH_INTERVAL_MS);
    this.#timer.unref();
  }

  /** The error that stopped writing, if any. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Logs a chunk of a replica's output. */
  output({ replica, role, stream, text, at }: OutputChunk): void {
    this.#runUnlessFailed(() => {
      const log = this.#replicaLog(replica);
      log.role = role;
      for (const line of log[stream].push(text))
        this.#logLine(log, { at, replica, role, source: sourceOf(stream), text: line });
    });
  }

  /** Logs the last lines of a replica that has exited, if they lack a final newline. */
  endOutput(replica: string, at: number): void {
    const log = this.#replicas.get(replica);
    if (log !== undefined) this.#runUnlessFailed(() => this.#logPartialLines(log, at));
  }

  /** Logs a runner event. Skips a leader event if the leader has not changed. */
  event(event: LogEvent): void {
    const { type, about } = event;
    if (type === "leader" && about?.replica === this.#lastLeader) return;
    if (type === "leader") this.#lastLeader = about?.replica;
    this.#runUnlessFailed(() => this.#write(toLogLine(event)));
  }

  /** Writes all buffered lines to the files. */
  flush(): void {
    this.#runUnlessFailed(() => {
      for (const log of this.#replicas.values()) log.file.flush();
      this.#merged.flush();
    });
  }

  /** Flushes the remaining output, including incomplete lines, and closes the files. Do not write afterwards. */
  close(): void {
    clearInterval(this.#timer);
    this.#runUnlessFailed(() => {
      for (const log of this.#replicas.values()) {
        this.#logPartialLines(log, this.#lastAt);
        this.#reportDroppedLines(log);
      }
    });
    this.flush();
    for (const file of [this.#merged, ...[...this.#replicas.values()].map((log) => log.file)]) file.close();
  }

  #logLine(log: ReplicaLog, line: LogLine): void {
    const stream = line.source === "err" ? "stderr" : "stdout";
    if (this.#divert({ replica: log.replica, stream, text: line.text, at: line.at })) return;
    this.#lastAt = Math.max(this.#lastAt, line.at);
    if (!log.limiter.admits({ at: line.at, characters: line.text.length })) return;
    this.#reportDroppedLines(log);
    log.file.append(line.text);
    this.#write(line);
  }

  #logPartialLines(log: ReplicaLog, at: number): void {
    for (const stream of ["stdout", "stderr"] as const) {
      const text = log[stream].end();
      if (text === undefined) continue;
      this.#logLine(log, { at, replica: log.replica, role: log.role, source: sourceOf(stream), text });
    }
  }

  #reportDroppedLines(log: ReplicaLog): void {
    const dropped = log.limiter.takeDroppedCount();
    if (dropped === 0) return;
    const text = `flood ${dropped} lines left out`;
    log.file.append(`(${text})`);
    this.#write({ at: this.#lastAt, replica: log.replica, role: log.role, source: "run", text });
  }

  #write(line: LogLine): void {
    // Timestamps from different sources can be slightly out of order. Clamp them to keep the file sorted.
    this.#lastAt = Math.max(this.#lastAt, line.at);
    this.#merged.append(formatLogLine({ ...line, at: this.#lastAt }));
  }

  #replicaLog(replica: string): ReplicaLog {
    const known = this.#replicas.get(replica);
    if (known !== undefined) return known;
    const log: ReplicaLog = {
      replica,
      role: "follower",
      file: new BufferedFile(join(this.#directory, `${replica}.log`)),
      limiter: new OutputLimiter(this.#limits),
      stdout: new LineSplitter(),
      stderr: new LineSplitter(),
    };
    this.#replicas.set(replica, log);
    return log;
  }

  #runUnlessFailed(action: () => void): void {
    if (this.#failure !== undefined) return;
    try {
      action();
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }
}

interface ReplicaLog {
  readonly replica: string;
  /** The replica's role at the time of its latest output. */
  role: LogRole;
  readonly file: BufferedFile;
  readonly limiter: OutputLimiter;
  readonly stdout: LineSplitter;
  readonly stderr: LineSplitter;
}

function sourceOf(stream: "stdout" | "stderr"): LogSource {
  return stream === "stdout" ? "out" : "err";
}

/** A file that is written in large chunks. */
class BufferedFile {
  readonly #descriptor: number;
  #pending = "";

  constructor(path: string) {
    this.#descriptor = openSync(path, "w");
  }

  append(line: string): void {
    this.#pending += `${line}\n`;
    if (this.#pending.length >= FLUSH_CHARACTERS) this.flush();
  }

  flush(): void {
    if (this.#pending === "") return;
    const bytes = Buffer.from(this.#pending, "utf8");
    this.#pending = "";
    for (let written = 0; written < bytes.length;) written += writeSync(this.#descriptor, bytes, written);
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
