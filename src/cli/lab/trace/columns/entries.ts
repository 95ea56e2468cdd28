// The entries of the column view, made from trace events or from lines of a merged log.
import type { LogLine, LogRole } from "../../../../course/log/index.ts";
import type { TraceRole } from "../../../../lab/trace/index.ts";

/** A replica's role, from the merged log or from a trace. */
export type EntryRole = LogRole | TraceRole;

/** An entry's text in one replica's column. */
export interface EntryCell {
  readonly replica: string;
  readonly text: string;
  /** Undefined if the role has not changed since the replica's previous cell. */
  readonly role?: EntryRole | undefined;
  /** Why the text stands out, if it does. */
  readonly tone?: "error" | "lost" | "runner";
}

/** One row of the column view, before line wrapping. */
export interface ColumnEntry {
  /** In ms since the run began. */
  readonly at: number;
  /** The value that `--type` matches: a message's type, "out", "err", or a kind of event such as "kill". */
  readonly type: string;
  /** Text that spans all columns. A run-wide entry has a banner instead of cells. */
  readonly banner?: string;
  readonly cells: readonly EntryCell[];
  /** The event's number, if it comes from a trace. */
  readonly number?: number;
  /** The number of heartbeats omitted before this entry. */
  readonly folded?: number;
  /** True for the event that --around selects. */
  readonly marked?: boolean;
}

/** The entry of one line of the merged log. */
export function entryOfLine({ at, replica, role, source, text }: LogLine): ColumnEntry {
  const type = source === "run" ? (text.split(" ", 1)[0] ?? "run") : source;
  if (replica === undefined) return { at, type, banner: text.replace(/^violation/, "VIOLATION"), cells: [] };
  if (source === "out") return { at, type, cells: [{ replica, role, text }] };
  return { at, type, cells: [{ replica, role, text, tone: source === "err" ? "error" : "runner" }] };
}
