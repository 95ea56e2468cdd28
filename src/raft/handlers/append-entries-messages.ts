// Handlers for AppendEntries and its response: log replication and heartbeats (§5.3).
import { assert } from "../../base/index.ts";
import { lastPossibleAgreement } from "../archive.ts";
import { advanceCommit, commitTo } from "../commit.ts";
import { followLeader } from "../election.ts";
import type { Entry, LogIndex } from "../entry.ts";
import { commitShownBy, noteCommit } from "../known-commit.ts";
import { noteAnswered } from "../link-quality.ts";
import { contradictsCommitted, faultShownBy, noteFault, noteFork } from "../member-fault.ts";
import type { AppendEntries, AppendEntriesResponse, InstallSnapshot } from "../messages.ts";
import { advanceMatch, becomeProbe, becomeReplicate, heardFrom, type Progress } from "../progress.ts";
import { appendToLog, type Raft, sendAfterPersist } from "../raft.ts";
import { releaseReads } from "../read-index.ts";
import { noteLostEntries } from "../stalled-streams.ts";
import { hasEntriesQueuedOnStream, usesStreamTransport } from "../stream-transport.ts";
import { sendTimeoutNowIfCaughtUp } from "../transfer.ts";

type Answer = Pick<AppendEntriesResponse, "success" | "matchIndex" | "conflictIndex" | "conflictTerm">;

/** On a follower, appends the leader's entries if the log matches at prevLogIndex (§5.3). */
export function handleAppendEntries(raft: Raft, message: AppendEntries): void {
  followLeader(raft, message.from);
  if (contradictsCommitted(raft, message)) {
    rejectDivergedLog(raft, message, message.prevLogIndex);
    return;
  }
  const { log, commitIndex } = raft.stateMachine;
  // The leader has every entry that is committed here (Leader Completeness). So the logs match below the commit index,
  // even if the entry at prevLogIndex has been compacted.
  const logsMatch = message.prevLogIndex < commitIndex || log.termAt(message.prevLogIndex) === message.prevLogTerm;
  if (!logsMatch) {
    noteCommit(raft, commitShownBy(raft, message));
    reject(raft, message);
    return;
  }
  storeEntries(raft, message.entries);
  const lastVerified = Math.max(message.prevLogIndex + message.entries.length, commitIndex);
  // §5.3: commit only as far as this message has verified the log. Later entries may come from another leader.
  commitTo(raft, Math.max(commitIndex, Math.min(message.leaderCommit, lastVerified)));
  if (message.replyWanted) accept(raft, message, lastVerified);
}

/** The leader learns how far a follower's log agrees, or where to try next. */
export function handleAppendEntriesResponse(raft: Raft, message: AppendEntriesResponse): void {
  const { leader } = raft;
  const progress = leader?.progress.get(message.from);
  if (leader === undefined || progress === undefined || answersOlderTerm(message)) return;
  // Any response, even a rejection, shows that the link works and that the follower accepts this leader.
  noteAnswered(leader, progress);
  heardFrom(progress, message);
  // A fault is a problem that replication can't repair: the follower has lost its log, or its log has diverged.
  const fault = faultShownBy(raft, progress, message);
  if (fault !== undefined) {
    noteFault(raft, progress, { id: message.from, fault });
  } else if (message.success) {
    acknowledge(raft, progress, message.matchIndex);
    sendTimeoutNowIfCaughtUp(raft);
  } else {
    retryEarlier(raft, progress, message);
  }
  releaseReads(raft);
}

/**
 * Whether the follower rejected a message because of its older term; receive.ts then sets all positions to 0. Such a
 * response neither confirms leadership nor says anything about the follower's log. An ordinary rejection can't look
 * like this: its matchIndex is the rejected prevLogIndex, which is never 0, because all logs match at index 0.
 */
function answersOlderTerm({ success, matchIndex, conflictIndex }: AppendEntriesResponse): boolean {
  return !success && matchIndex === 0 && conflictIndex === 0;
}

/**
 * Rejects a leader whose log contradicts entries that are committed here, so that backtracking can't help. The response
 * signals this with a conflictIndex above matchIndex, which no ordinary rejection has (member-fault.ts).
 */
export function rejectDivergedLog(raft: Raft, message: AppendEntries | InstallSnapshot, index: LogIndex): void {
  noteFork(raft, message.from);
  respond(raft, message, { success: false, matchIndex: index, conflictIndex: index + 1, conflictTerm: 0 });
}

/** §5.3: an entry that conflicts (same index, other term) is removed with all that follow; entries that agree stay. */
function storeEntries(raft: Raft, entries: readonly Entry[]): void {
  const { log, memberships, commitIndex } = raft.stateMachine;
  const firstNew = entries.find((entry) => entry.index > commitIndex && log.termAt(entry.index) !== entry.term);
  if (firstNew === undefined) return;
  if (firstNew.index <= log.lastIndex) {
    assert(firstNew.index > commitIndex, "committed entries are never removed");
    log.truncateFrom(firstNew.index);
    memberships.truncateFrom(firstNew.index);
  }
  appendToLog(
    raft,
    entries.filter((entry) => entry.index >= firstNew.index),
  );
}

function accept(raft: Raft, message: AppendEntries, matchIndex: LogIndex): void {
  respond(raft, message, { success: true, matchIndex, conflictIndex: 0, conflictTerm: 0 });
}

function reject(raft: Raft, message: AppendEntries): void {
  const { log } = raft.stateMachine;
  const conflictIndex = log.lastPossibleAgreement({ index: message.prevLogIndex, term: message.prevLogTerm });
  // The term is unknown, and sent as 0, if the entry at conflictIndex has been compacted.
  const conflictTerm = log.termAt(conflictIndex) ?? 0;
  respond(raft, message, { success: false, matchIndex: message.prevLogIndex, conflictIndex, conflictTerm });
}

function respond(
  raft: Raft,
  { from, sentAt, round }: AppendEntries | InstallSnapshot,
  { success, matchIndex, conflictIndex, conflictTerm }: Answer,
): void {
  sendAfterPersist(raft, {
    type: "AppendEntriesResponse",
    from: raft.node.id,
    to: from,
    term: raft.voting.currentTerm,
    sentAt,
    round,
    success,
    matchIndex,
    conflictIndex,
    conflictTerm,
  });
}

/** Handles an accepted append: records the follower's position, resumes pipelining, and commits what it can. */
function acknowledge(raft: Raft, progress: Progress, matchIndex: LogIndex): void {
  const hasAdvanced = advanceMatch(progress, matchIndex, raft.now);
  if (progress.state === "probe") becomeReplicate(progress);
  if (progress.state === "snapshot" && hasReachedSnapshot(progress)) becomeReplicate(progress);
  if (hasAdvanced) advanceCommit(raft);
}

function hasReachedSnapshot({ matchIndex, transfer }: Progress): boolean {
  return transfer === undefined || matchIndex >= transfer.snapshot.lastIncludedIndex;
}

/** Handles a rejected append: moves nextIndex back, by whole terms, to where the two logs could match (§5.3). */
function retryEarlier(raft: Raft, progress: Progress, message: AppendEntriesResponse): void {
  const { matchIndex: rejectedIndex, conflictIndex: index, conflictTerm: term } = message;
  if (progress.state === "snapshot") return;
  const isAlreadyAcknowledged = rejectedIndex <= progress.matchIndex;
  if (isAlreadyAcknowledged) return;
  // Only the response to the current probe counts. A follower that is marked as faulty is exempt: the position of its
  // probes may have advanced before its response arrives.
  const answersOlderProbe = progress.state === "probe" && rejectedIndex !== progress.nextIndex - 1;
  if (answersOlderProbe && progress.fault === undefined) return;
  // The follower rejects every append after a lost one. On a stream transport such as TCP, those rejections can keep
  // arriving for long. `rewoundAt` is the time at which nextIndex was moved back, so that this happens only once.
  if (message.sentAt < progress.rewoundAt) return;
  if (usesStreamTransport(raft.config)) progress.rewoundAt = raft.now;
  // If a stream keeps losing entries, this leader may be unable to commit. noteLostEntries then transfers leadership.
  if (hasEntriesQueuedOnStream(raft, progress)) noteLostEntries(raft, progress);
  const agreement = lastPossibleAgreement(raft, { index: Math.min(index, rejectedIndex - 1), term });
  // An ordinary rejection shows that replication can repair the follower's log.
  progress.fault = undefined;
  becomeProbe(progress, Math.max(agreement, progress.matchIndex) + 1);
}
