// Finds members whose disk doesn't fit this cluster's log. Raft relies on members keeping what they have acknowledged,
// and starting from the same log. If one doesn't, no protocol helps, but the fault must be reported, and must not stop
// the healthy members.
//
//   Voter c restarts with an empty disk. It still answers, so it looks healthy, but it may vote against entries that
//   were committed on its word. The leader knows that c had acknowledged entry 100, and receives its refusal because
//   entry 1 is missing.
import type { LogIndex, NodeId, Term } from "./entry.ts";
import { warn } from "./logger.ts";
import { isVoter } from "./membership.ts";
import type { AppendEntries, AppendEntriesResponse } from "./messages.ts";
import { becomeProbe, type MemberFault, type Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";

const warnings: Readonly<Record<MemberFault, string>> = {
  "lost-log": "has lost its log: remove it, and add it under a new id",
  "other-log":
    "has committed what contradicts this log: it belongs to another cluster, or this member has lost its log",
};

/** The fault of the follower's disk that a response proves, if any. */
export function faultShownBy(raft: Raft, progress: Progress, answer: AppendEntriesResponse): MemberFault | undefined {
  const { log, memberships } = raft.stateMachine;
  const { from, success, matchIndex, conflictIndex, sentAt } = answer;
  if (success) return matchIndex > log.lastIndex ? "other-log" : undefined;
  if (conflictIndex > matchIndex) return "other-log";
  // Everything acknowledged before this message was sent was durable, and agreed with this log.
  const isLost = conflictIndex < progress.matchIndex && sentAt > progress.matchedAt;
  if (!isLost) return undefined;
  if (isVoter(memberships.current, from)) return "lost-log";
  // A learner's acknowledgements never count towards a commit, so it may start over.
  progress.matchIndex = 0;
  return undefined;
}

/** From now on the member receives only heartbeats. Its answers show when it has been repaired. */
export function noteFault(
  raft: Raft,
  progress: Progress,
  { id, fault }: { readonly id: NodeId; readonly fault: MemberFault },
): void {
  if (progress.fault !== fault) warn(raft, `member ${id} ${warnings[fault]}`);
  progress.fault = fault;
  becomeProbe(progress, raft.stateMachine.log.lastIndex + 1);
}

/** The node has committed entries that the leader lacks. Its shell must stop it: see RaftNode.hasForked. */
export function noteFork(raft: Raft, leader: NodeId): void {
  warn(
    raft,
    `what is committed here contradicts the log of ${leader}: a disk has lost entries, or belongs to another cluster`,
  );
  raft.node.hasForked = true;
}

/**
 * Whether a leader's log contradicts what is committed here. No leader of this cluster has such a log (Leader
 * Completeness, §5.4.3).
 */
export function contradictsCommitted(
  { stateMachine }: Raft,
  { prevLogIndex, prevLogTerm, entries }: Pick<AppendEntries, "prevLogIndex" | "prevLogTerm" | "entries">,
): boolean {
  const { log, commitIndex } = stateMachine;
  const differs = (index: LogIndex, term: Term): boolean => {
    if (index > commitIndex) return false;
    const own = log.termAt(index);
    // Terms never decrease, so a compacted entry is no newer than the last of them.
    return own === undefined ? term > (log.termAt(log.firstIndex - 1) ?? term) : own !== term;
  };
  if (differs(prevLogIndex, prevLogTerm)) return true;
  return prevLogIndex < commitIndex && entries.some(({ index, term }) => differs(index, term));
}
