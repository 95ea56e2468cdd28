// Log entries, snapshots and the hard state.
import type { Membership } from "./membership.ts";
import type { NodeId } from "./node-id.ts";

export type { NodeId } from "./node-id.ts";

/** Position in the log. The first entry has index 1; 0 means "before the first entry". */
export type LogIndex = number;
/** Election term (§5.1): a logical clock that only grows. */
export type Term = number;

/** The content of an entry. */
export type EntryPayload =
  /** Opaque to Raft; the state machine executes it when it is committed. */
  | { readonly type: "command"; readonly command: Uint8Array }
  /** Appended by a new leader, so that it can commit the entries of earlier terms (§5.4.2, §8). */
  | { readonly type: "no-op" }
  /** A membership. It takes effect as soon as the entry is in a replica's log (§6). */
  | { readonly type: "membership"; readonly membership: Membership };

/** One entry of the log. Equal index and term mean equal entries and equal prefixes (§5.3, Log Matching). */
export type Entry = { readonly index: LogIndex; readonly term: Term } & EntryPayload;

/** The state besides the log that must survive a crash: Figure 2's term and vote, and etcd's commit index. */
export interface HardState {
  readonly currentTerm: Term;
  /** The candidate that this replica voted for in `currentTerm`, or undefined if it hasn't voted. */
  readonly votedFor: NodeId | undefined;
  /** A lower bound of what is committed; never above the last durable index. */
  readonly commitIndex: LogIndex;
}

/** The state machine at one index. It replaces the log up to that index (§7). */
export interface Snapshot {
  readonly lastIncludedIndex: LogIndex;
  readonly lastIncludedTerm: Term;
  /** The membership at `lastIncludedIndex`. */
  readonly membership: Membership;
  /** The state machine's own bytes; Raft does not look inside. */
  readonly state: Uint8Array;
}

/** The size of an entry for the purpose of limits: its command plus a fixed overhead. */
export function entryBytes(entry: EntryPayload): number {
  const overhead = 24;
  return entry.type === "command" ? entry.command.byteLength + overhead : overhead;
}
