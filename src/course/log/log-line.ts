// The line format of a run's merged log. Fixed columns suit tail and grep, and can be parsed back. See
// docs/course/course-runner.md.

/** A replica's role as observed by the runner, which takes the leader from the latest message's `leader` field. */
export type LogRole = "leader" | "follower" | "paused" | "dead";

/** Where a line came from: a replica's standard output or error, or the runner itself. */
export type LogSource = "out" | "err" | "run";

/** One line of the merged log. */
export interface LogLine {
  /** Milliseconds since the start of the run. */
  readonly at: number;
  /** The replica that the line refers to, or undefined for a cluster-wide event. */
  readonly replica: string | undefined;
  /** The replica's role at that time, or undefined for a cluster-wide event. */
  readonly role: LogRole | undefined;
  readonly source: LogSource;
  /** The printed text. For a runner event, the event type followed by its details. */
  readonly text: string;
}

/** The first line of every merged log. */
export const LOG_HEADER = "# keelson course log 1: seconds, replica, role, source, text";

/** Stands for "no replica" and "no role". */
const NONE = "-";

/** Formats a log line without a newline. Escapes control characters, so that a replica cannot forge lines. */
export function formatLogLine({ at, replica, role, source, text }: LogLine): string {
  const seconds = (at / 1000).toFixed(6).padStart(10);
  return `${seconds} ${(replica ?? NONE).padEnd(4)} ${(role ?? NONE).padEnd(8)} ${source} ${escapeControls(text)}`;
}

const LINE =
  /^ *(?<seconds>\d+\.\d{6}) (?<replica>\S+) +(?<role>leader|follower|paused|dead|-) +(?<source>out|err|run) (?<text>.*)$/;

/** Parses a merged log line. Returns undefined if the line is malformed. */
export function parseLogLine(line: string): LogLine | undefined {
  const groups = LINE.exec(line)?.groups;
  if (groups === undefined) return undefined;
  const { seconds = "", replica = "", role = "", source = "", text = "" } = groups;
  return {
    at: Math.round(Number(seconds) * 1_000_000) / 1000,
    replica: replica === NONE ? undefined : replica,
    // The regular expression matches only valid roles and sources.
    role: role === NONE ? undefined : (role as LogRole),
    source: source as LogSource,
    text,
  };
}

/** Escapes control characters (except tabs) and bidirectional text marks as \xNN or \uNNNN. */
export function escapeControls(text: string): string {
  return text.replace(/[^\P{Cc}\t]|[\u2028-\u202e\u2066-\u2069]/gu, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length <= 2 ? `\\x${code.padStart(2, "0")}` : `\\u${code}`;
  });
}
