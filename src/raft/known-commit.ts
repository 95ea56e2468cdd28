// Keeps a node that knows that it lacks committed entries from helping to elect a leader that lacks them too.
//
// Problem: nodes 1 and 2 have committed entry 9, and the disk of 2 is set back to entry 5, where 3 is, too. Leader 1
// detects that (member-fault.ts), and then fails. Node 2 compares the log of 3 only with its own, and votes for 3.
//
// Idea: the appends that 2 rejects carry the leader's commit index. Node 2 remembers that position, and supports no log
// that ends before it, including its own. Every rightful leader has all committed entries (§5.4.3), so this prevents no
// election in a cluster that has lost nothing.
import type { LogIndex, Term } from "./entry.ts";
import type { AppendEntries } from "./messages.ts";
import type { Raft } from "./raft.ts";
import type { KnownCommit } from "./state/voting-state.ts";

/** Returns what an append proves to be committed. */
export function commitShownBy({ stateMachine }: Raft, message: AppendEntries): KnownCommit {
  const { leaderCommit, prevLogIndex, prevLogTerm } = message;
  // Terms never decrease along a log, so the term of any earlier committed entry is a lower bound.
  const ownTerm = stateMachine.log.termAt(stateMachine.commitIndex) ?? 0;
  return { index: leaderCommit, term: prevLogIndex <= leaderCommit ? prevLogTerm : ownTerm };
}

/** Remembers `commit`, unless a later one is known. */
export function noteCommit({ voting }: Raft, commit: KnownCommit): void {
  if (voting.knownCommit === undefined || isBefore(voting.knownCommit, commit)) voting.knownCommit = commit;
}

/** Returns the known commit if this node's log ends before it. */
export function missingCommit({ voting: { knownCommit }, stateMachine: { log } }: Raft): KnownCommit | undefined {
  if (knownCommit === undefined) return undefined;
  return isBefore({ index: log.lastIndex, term: log.lastTerm }, knownCommit) ? knownCommit : undefined;
}

/** Whether this node may support a candidate, possibly itself, whose log ends at `last`. */
export function maySupportLog(raft: Raft, last: { readonly index: LogIndex; readonly term: Term }): boolean {
  const { knownCommit } = raft.voting;
  return knownCommit === undefined || !isBefore(last, knownCommit);
}

/** Compares two positions as an election does (§5.4.1). */
function isBefore(one: KnownCommit, other: KnownCommit): boolean {
  return one.term === other.term ? one.index < other.index : one.term < other.term;
}
