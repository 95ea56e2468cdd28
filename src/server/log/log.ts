// The log of a member: JSON lines, or readable lines for a console.
import { type DestinationStream, type Logger, multistream, pino, type StreamEntry } from "pino";
import { messageOf, printable } from "../../base/index.ts";
import type { AccessEvent } from "../../db/api/index.ts";
import type { LogEvent } from "../../db/member/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { callerAt } from "./log-caller.ts";
import { type LogOutput, type OutputDestination, openOutput } from "./log-output.ts";

export type { Logger } from "pino";

/** The logger and its outputs. */
export interface MemberLog {
  readonly logger: Logger;
  /** Writes a call to the access log; undefined without --access-log. */
  readonly accessed: ((event: AccessEvent) => void) | undefined;
  /** Lines dropped since the start, because an output did not take them. */
  droppedLines(): number;
  /** Resolves when every line is written, or after a second if an output does not take them. */
  written(): Promise<void>;
  /**
   * Flushes the queues in an "exit" handler. Returns false if a log file's disk is hung, which would hang Node's exit.
   */
  writeLast(): boolean;
}

/** A line for standard output or standard error, with the fields that a program acts on. */
export interface LogLine {
  /** In the format of --log-format, without a line break. */
  readonly text: string;
  readonly stream: "stdout" | "stderr";
  readonly level?: string | undefined;
  readonly event?: LogEvent | undefined;
}

/** How log lines for standard output and standard error are delivered to a parent program. */
export type LogReader =
  /** Receives lines instead of the standard streams, for a process whose streams have no reader. Must not block. */
  | { readonly forward: (line: LogLine) => void }
  /** Returns the text to write to the stream, with its line break. */
  | { readonly frame: (line: LogLine) => string };

type Labels = Pick<LogLine, "level" | "event">;
type Output = (text: string, labels: Labels & { readonly hasPriority?: boolean }) => void;

/** Opens the outputs of --log-outputs. Throws ServerConfigError. */
export function openLog(
  {
    logLevel,
    logOutputs,
    logFormat,
    accessLog = "",
  }: Pick<ServerConfig, "logLevel" | "logOutputs" | "logFormat"> & Partial<Pick<ServerConfig, "accessLog">>,
  reader?: LogReader,
): MemberLog {
  const level = logLevel === "panic" ? "fatal" : logLevel;
  const outputs: LogOutput[] = [];
  const open = (name: string, flag: string, fileMode: number): Output => {
    const destination = destinationOf(name, fileMode);
    if (typeof destination === "string" && reader && "forward" in reader)
      return (text, labels) => reader.forward({ ...labels, text, stream: destination });
    const recovered = (lines: number, writes: number): void =>
      logger.warn(
        { output: name, lines, ...(writes > 0 && { writes }) },
        "dropped log lines: the output did not accept them",
      );
    try {
      const output = openOutput(destination, { recovered });
      outputs.push(output);
      if (typeof destination === "string" && reader && "frame" in reader)
        return (text, labels) => output.write(reader.frame({ ...labels, text, stream: destination }), labels);
      return (text, labels) => output.write(`${text}\n`, labels);
    } catch (error) {
      throw new ServerConfigError(`--${flag}: cannot write to ${name}: ${messageOf(error)}`);
    }
  };
  const logs = logOutputs.map((name) => open(name, "log-outputs", 0o666));
  // The access log names users and keys, so only its owner may read it.
  const accessOutput = accessLog === "" ? undefined : open(accessLog, "access-log", 0o600);
  const streams = logs.map((output): StreamEntry => ({ level, stream: formattingStream(output, logFormat) }));
  const formatters = { level: (label: string) => ({ level: label }) };
  const timestamp = (): string => `,"ts":"${new Date().toISOString()}"`;
  // The stack begins with the message, this function, and two frames of pino.
  const mixin = (): object => ({ caller: callerAt(new Error().stack?.split("\n")[4] ?? "") });
  const logger = pino({ level, base: null, messageKey: "msg", timestamp, formatters, mixin }, multistream(streams));
  return {
    logger,
    accessed: accessOutput && ((event) => writeAccess(accessOutput, event)),
    droppedLines: () => outputs.reduce((sum, { droppedLines }) => sum + droppedLines, 0),
    written: async () => void (await Promise.all(outputs.map((output) => output.written()))),
    writeLast: () => outputs.map((output) => output.writeLast()).every(Boolean),
  };
}

/**
 * Flushes the log whenever Node exits without crashing, because the last lines say why. A hung log doesn't keep the
 * process alive.
 */
export function writeLastLinesAtExit(log: Pick<MemberLog, "writeLast">): void {
  process.on("exit", (status) => {
    if (log.writeLast() || process.execve === undefined) return;
    // Node's exit waits for the threads of its pool, and one of them hangs in a write. Replacing the process by another
    // program ends them all.
    process.execve(process.execPath, [process.execPath, "-e", `process.exitCode = ${status}`]);
  });
}

function writeAccess(output: Output, { isWrite, ...event }: AccessEvent): void {
  output(printable(JSON.stringify({ ts: new Date().toISOString(), ...event })), { hasPriority: isWrite });
}

function destinationOf(output: string, mode: number): OutputDestination {
  if (output === "stdout") return "stdout";
  return output === "stderr" || output === "default" || output === "systemd/journal"
    ? "stderr"
    : { file: output, mode };
}

/** A line as pino writes it. */
type Fields = Labels & Readonly<Record<string, unknown>>;

function formattingStream(output: Output, format: ServerConfig["logFormat"]): DestinationStream {
  return {
    write(json: string) {
      const fields: Fields = JSON.parse(json);
      // JSON itself leaves some controls unescaped, such as CSI (U+009B).
      const text = printable(format === "json" ? json.trimEnd() : consoleText(fields));
      output(text, { level: fields.level, event: fields.event });
    },
  };
}

/** "12:00:00.000 INFO ready to serve client requests name=a". */
function consoleText({ level, ts, msg, caller: _caller, event: _event, ...rest }: Fields): string {
  const fields = Object.entries(rest).map(([name, value]) => `${name}=${consoleValue(name, value)}`);
  return [String(ts).slice(11, 23), String(level).toUpperCase().padEnd(5), msg, ...fields].join(" ");
}

function consoleValue(name: string, value: unknown): string {
  if (typeof value !== "string") return JSON.stringify(value);
  // Clients choose user names. Without quotes, the name "ann outcome=ok" would look like two fields.
  const needsQuotes = name === "user" && !/^[\w.@-]+$/.test(value);
  return needsQuotes ? JSON.stringify(value) : value;
}
