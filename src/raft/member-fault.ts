// Detects members whose log is lost or has diverged from the cluster's. Raft assumes that members keep what they have
// acknowledged, and that they start from the same log. The protocol can't repair a violation, but the fault must be
// reported, and must not stop the healthy members.
//
// Example: voter 3 restarts with an empty disk. It still responds, so it looks healthy, but it may help to elect a
// leader that lacks committed entries. The leader detects this because 3 had acknowledged entry 100, and now rejects an
// append with an empty log.
//
// A member never detects that its log has diverged, and its extra writes can be lost, in these cases:
// - It had not yet recorded that the writes were committed, or the leader sends it a snapshot. The leader's data
//   overwrites the member's data.
// - The leader's log is longer, and both logs have the same term where the leader compares them. The member serves its
//   own data until the next corruption check, and is then treated as corrupt. If the member with the newer data is the
//   leader instead, the others may end up with keys from both histories.
// - It has also changed its address or been removed, so it never receives the leader's log.
import type { LogIndex, NodeId, Term } from "./entry.ts";
import { warn } from "./logger.ts";
import { isVoter } from "./membership.ts";
import type { AppendEntries, AppendEntriesResponse } from "./messages.ts";
import { becomeProbe, type MemberFault, type Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";

const warnings: Readonly<Record<MemberFault, string>> = {
  "lost-log": "has lost its log: remove it, and add it under a new id",
  "other-log":
    "has committed entries that conflict with this log: it belongs to another cluster, or this member has lost its log",
};

/**
 * Returns the fault that a follower's response proves, if any. If a learner has lost its log, this resets the learner's
 * match index instead.
 */
export function faultShownBy(raft: Raft, progress: Progress, response: AppendEntriesResponse): MemberFault | undefined {
  const { log, memberships } = raft.stateMachine;
  const { from, success, matchIndex, conflictIndex, sentAt } = response;
  // A follower can acknowledge more than the leader has only if it has committed entries of another log.
  if (success) return matchIndex > log.lastIndex ? "other-log" : undefined;
  // In a rejection, `matchIndex` echoes the rejected prevLogIndex. The follower searches backwards from there for
  // `conflictIndex`, the last index at which the logs could still match, so ordinarily that is never the higher one. A
  // follower sets it higher on purpose to report that our log contradicts its committed entries (rejectDivergedLog).
  if (conflictIndex > matchIndex) return "other-log";
  // The follower lacks entries that it had acknowledged before the request was sent, so reordering can't explain it.
  const isLost = conflictIndex < progress.matchIndex && sentAt > progress.matchedAt;
  if (!isLost) return undefined;
  if (isVoter(memberships.current, from)) return "lost-log";
  // A learner's acknowledgements never count towards a commit, so it may start over.
  progress.matchIndex = 0;
  return undefined;
}

/** Marks a follower as faulty. It then receives only heartbeats, until a response shows that it has been repaired. */
export function noteFault(
  raft: Raft,
  progress: Progress,
  { id, fault }: { readonly id: NodeId; readonly fault: MemberFault },
): void {
  if (progress.fault !== fault) warn(raft, `member ${id} ${warnings[fault]}`);
  progress.fault = fault;
  becomeProbe(progress, raft.stateMachine.log.lastIndex + 1);
}

/** Records that this node has committed entries that the leader lacks. See RaftNode.hasForked. */
export function noteFork(raft: Raft, leader: NodeId): void {
  warn(
    raft,
    `the committed log here contradicts the log of ${leader}: a disk has lost entries, or belongs to another cluster`,
  );
  raft.node.hasForked = true;
}

/**
 * Whether a leader's log contradicts what is committed here. No leader of this cluster has such a log (Leader
 * Completeness, §5.4.3).
 */
export function contradictsCommitted(
  raft: Raft,
  { prevLogIndex, prevLogTerm, entries }: Pick<AppendEntries, "prevLogIndex" | "prevLogTerm" | "entries">,
): boolean {
  if (contradictsCommittedEntry(raft, prevLogIndex, prevLogTerm)) return true;
  const overlapsCommitted = prevLogIndex < raft.stateMachine.commitIndex;
  return overlapsCommitted && entries.some(({ index, term }) => contradictsCommittedEntry(raft, index, term));
}

/** Whether this node has committed an entry at `index` that provably has another term than `term`. */
export function contradictsCommittedEntry({ stateMachine }: Raft, index: LogIndex, term: Term): boolean {
  const { log, commitIndex } = stateMachine;
  if (index > commitIndex) return false;
  const ownTerm = log.termAt(index);
  if (ownTerm !== undefined) return ownTerm !== term;
  // The entry has been compacted. Terms never decrease, so its term was at most that of the last compacted entry.
  const lastCompactedTerm = log.termAt(log.firstIndex - 1);
  return lastCompactedTerm !== undefined && term > lastCompactedTerm;
}
