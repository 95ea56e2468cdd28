// Reconstructs each member's Raft log for the cluster trace. Members record only their last index and term. The entries
// are read from the local member's log, which is valid by the Log Matching Property (§5.3): if two logs have an entry
// with the same index and term, they are identical up to that entry.
import { decodeText } from "../../base/index.ts";
import { decodeProposal, type MemberCommand } from "../../db/replica/index.ts";
import type { Entry } from "../../raft/index.ts";

/** The maximum number of entries to trace per recorded state change. Only the newest entries are kept. */
const ENTRIES_MAX = 5;
const KEY_CHARACTERS_MAX = 60;
/** Larger commands are not decoded: a transaction may have thousands of parts. */
const COMMAND_BYTES_MAX = 20_000;

/** As in docs/reference/trace-format.md. */
interface TraceEntry {
  readonly index: number;
  readonly term: number;
  readonly kind?: string;
  readonly text?: string;
}
type LogChange =
  | { readonly kind: "append"; readonly entries: readonly TraceEntry[] }
  | { readonly kind: "truncate"; readonly from: number }
  | { readonly kind: "compact"; readonly to: number; readonly term: number };

export interface LocalLog {
  /** Returns undefined if the entry has been compacted or does not exist yet. */
  readonly entryAt: (index: number) => Entry | undefined;
  /** The trace names the keys of entries up to this index. */
  readonly keysUpTo: number;
}

/** Tracks one member's log across its recorded state changes. */
export class LogTracker {
  readonly #localLog: LocalLog;
  /** The terms of the traced entries, by index. */
  readonly #terms = new Map<number, number>();
  #last = 0;

  constructor(localLog: LocalLog) {
    this.#localLog = localLog;
  }

  /** The changes that make the log end with (index, term). */
  advanceTo({ index: last, term: lastTerm }: { readonly index: number; readonly term: number }): readonly LogChange[] {
    if (lastTerm === 0) return []; // empty, or compacted as a whole
    const matchesLocalLog = this.#localLog.entryAt(last)?.term === lastTerm;
    const from = Math.max(1, last - ENTRIES_MAX + 1);
    const entries: TraceEntry[] = [];
    for (let index = last; index >= from; index--) {
      const localEntry = matchesLocalLog ? this.#localLog.entryAt(index) : undefined;
      if (matchesLocalLog && localEntry === undefined) break;
      const traced = index <= this.#last ? this.#terms.get(index) : undefined;
      const term = localEntry?.term ?? Math.min(traced ?? lastTerm, lastTerm);
      if (traced === term) break; // this entry and all earlier entries are already in the trace
      entries.unshift({ index, term, ...(localEntry && contentOf(localEntry, index <= this.#localLog.keysUpTo)) });
    }
    const changes: LogChange[] = [];
    const [first] = entries;
    if (first !== undefined) {
      if (first.index > this.#last + 1)
        changes.push({
          kind: "compact",
          to: first.index - 1,
          term: this.#localLog.entryAt(first.index - 1)?.term ?? 0,
        });
      changes.push({ kind: "append", entries });
    } else if (last < this.#last) changes.push({ kind: "truncate", from: last + 1 });
    for (const { index, term } of entries) this.#terms.set(index, term);
    this.#last = last;
    return changes;
  }
}

function contentOf(entry: Entry, withKeys: boolean): Pick<TraceEntry, "kind" | "text"> {
  if (entry.type !== "command") return { kind: entry.type === "no-op" ? "noop" : entry.type };
  if (entry.command.length > COMMAND_BYTES_MAX) return { text: "a large command" };
  const command = decodeProposal(entry.command);
  return { text: command === undefined ? "unknown" : textOf(command, withKeys) };
}

/** Never includes a value, because a trace may be shared. */
function textOf(command: MemberCommand, withKeys: boolean): string {
  const keyOf = ({ key }: { readonly key: Uint8Array }): string =>
    withKeys ? decodeText(key).slice(0, KEY_CHARACTERS_MAX) : "…";
  switch (command.type) {
    case "put":
      return `put ${keyOf(command.request)}=…`;
    case "delete-range":
      return `delete ${keyOf(command.request)}`;
    case "increment":
      return `increment ${keyOf(command.request)}`;
    case "txn": {
      const put = command.request.success.find((part) => part.type === "put");
      return put === undefined ? "txn" : `txn put ${keyOf(put.request)}=…`;
    }
    default:
      return command.type;
  }
}
