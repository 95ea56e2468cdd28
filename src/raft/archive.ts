// Replication of compacted entries that the caller can still read, for example from its log on disk.
//
// A follower that receives a snapshot also needs the entries that are written during the transfer. If the leader has
// compacted them by then, the follower needs another snapshot, and so on for as long as the writes continue. An archive
// ends that loop without keeping the entries in memory. Followers receive ordinary AppendEntries messages.
import { assert } from "../base/index.ts";
import type { Entry, LogIndex, NodeId, Term } from "./entry.ts";
import { leadingEntries } from "./log.ts";
import type { Raft } from "./raft.ts";

/** Returns the term at `index` in the log or the archive, or undefined if neither has it. */
export function knownTermAt({ stateMachine: { log }, archive }: Raft, index: LogIndex): Term | undefined {
  return index >= log.firstIndex - 1 ? log.termAt(index) : archive?.termAt(index);
}

/** Like RaftLog.lastPossibleAgreement, but the search continues into the archive. */
export function lastPossibleAgreement(raft: Raft, position: { index: LogIndex; term: Term }): LogIndex {
  let index = raft.stateMachine.log.lastPossibleAgreement(position);
  while (index > 0 && (knownTermAt(raft, index) ?? 0) > position.term) index--;
  return index;
}

/** Whether the entry at `index` must be sent from the archive. */
export function isArchived({ stateMachine, archive }: Raft, index: LogIndex): boolean {
  return index < stateMachine.log.firstIndex && archive?.termAt(index - 1) !== undefined;
}

/** Returns the archived entries for one message, or none if the archive doesn't have them ready. */
export function archivedEntries({ config, archive }: Raft, follower: NodeId, from: LogIndex): Entry[] {
  const entries = archive?.entries(follower, from).slice(0, config.entriesPerMessageMax) ?? [];
  assert((entries[0]?.index ?? from) === from, "the archive returns the requested entries");
  return leadingEntries(entries, config.messageBytesMax);
}

/** Whether a follower's next entries are in the archive, where they can become ready without an event of the node. */
export function isReadingArchive(raft: Raft): boolean {
  if (raft.archive === undefined || raft.leader === undefined) return false;
  for (const { nextIndex } of raft.leader.progress.values()) if (isArchived(raft, nextIndex)) return true;
  return false;
}
