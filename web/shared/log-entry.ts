// The status and the text of an entry in a member's log.
import { commandText } from "../../src/lab/explain/index.ts";
import type { TracedReplica, TraceEntry } from "../../src/lab/trace/index.ts";

/** The status of an entry in one member's log. */
export interface EntryStatus {
  readonly isCommitted: boolean;
  /** Not on this member's disk yet. */
  readonly isUnwritten: boolean;
  /** The leader has a different entry at this index. */
  readonly isConflicting: boolean;
}

/** The status of an entry of `view`. `leader` is the member that leads the highest term. */
export function entryStatusOf({ index, term }: TraceEntry, view: TracedReplica, leader?: TracedReplica): EntryStatus {
  const { commitIndex = 0, durable } = view;
  const leaderEntry = leader?.log?.entries.find((entry) => entry.index === index);
  return {
    isCommitted: index <= commitIndex,
    isUnwritten: durable?.lastIndex !== undefined && index > durable.lastIndex,
    isConflicting: leaderEntry !== undefined && leaderEntry.term !== term,
  };
}

/** Formats an entry, such as "k1=8" for a put, "k1=…8" for an append, or "term 3" for a term's no-op entry. */
export function textOfEntry({ kind, term, text }: TraceEntry): string {
  if (kind === "noop") return `term ${term}`;
  if (kind === "membership") return "members";
  return commandText(text ?? kind ?? "").replace(/^member-|-grant(?= )/, "");
}
