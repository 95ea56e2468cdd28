// Handlers for InstallSnapshot and its response (§7). The follower collects the chunks in order, and then replaces its
// log with the snapshot.
import { assert } from "../../base/index.ts";
import { advanceCommit, commitTo } from "../commit.ts";
import { followLeader } from "../election.ts";
import { noteAnswered } from "../link-quality.ts";
import { RaftLog } from "../log.ts";
import { contradictsCommittedEntry, noteFault } from "../member-fault.ts";
import { MembershipHistory } from "../membership-history.ts";
import type { InstallSnapshot, InstallSnapshotResponse } from "../messages.ts";
import { advanceMatch, becomeProbe, becomeReplicate, heardFrom, type Progress } from "../progress.ts";
import { type Raft, sendAfterPersist } from "../raft.ts";
import { releaseReads } from "../read-index.ts";
import type { IncomingSnapshot } from "../state/state-machine-state.ts";
import { rejectDivergedLog } from "./append-entries-messages.ts";

/** A follower receives one chunk; with the last one the snapshot is installed. */
export function handleInstallSnapshot(raft: Raft, message: InstallSnapshot): void {
  followLeader(raft, message.from);
  const { stateMachine } = raft;
  if (message.lastIncludedIndex <= stateMachine.commitIndex) {
    if (contradictsCommittedEntry(raft, message.lastIncludedIndex, message.lastIncludedTerm)) {
      rejectDivergedLog(raft, message, message.lastIncludedIndex);
      return;
    }
    // This node has already committed everything in the snapshot. An older state is never loaded.
    stateMachine.incoming = undefined;
    respond(raft, message, { nextOffset: 0, done: true, matchIndex: stateMachine.commitIndex });
    return;
  }
  // Chunks are collected in memory, so drop a snapshot that exceeds the limit. The protocol has no response for this
  // case: the leader sees the follower as unresponsive.
  if (message.totalBytes > raft.config.snapshotBytesMax) return;
  const incoming = receiveChunk(raft, message);
  if (incoming.offset < message.totalBytes) {
    respond(raft, message, { nextOffset: incoming.offset, done: false, matchIndex: 0 });
    return;
  }
  stateMachine.incoming = undefined;
  install(raft, message, concatenate(incoming));
  respond(raft, message, { nextOffset: 0, done: true, matchIndex: message.lastIncludedIndex });
}

/** On the leader, records the follower's position. The next Ready then sends another chunk, or log entries. */
export function handleInstallSnapshotResponse(raft: Raft, message: InstallSnapshotResponse): void {
  const { leader } = raft;
  const progress = leader?.progress.get(message.from);
  if (leader === undefined || progress === undefined) return;
  // The leader sends chunk data only to a responsive follower, and empty chunks as heartbeats otherwise. Read the flag
  // now, because heardFrom marks the follower as responsive.
  const isChunkInFlight = progress.responsive;
  noteAnswered(leader, progress);
  heardFrom(progress, message);
  if (message.done) finishTransfer(raft, progress, message);
  else continueTransfer(progress, message, { isChunkInFlight });
  releaseReads(raft);
}

/**
 * Moves the transfer to the offset that the follower requests. If the chunk at that offset is already in flight, the
 * response is a duplicate or belongs to a heartbeat, and is ignored.
 */
function continueTransfer(
  progress: Progress,
  { lastIncludedIndex, nextOffset }: InstallSnapshotResponse,
  { isChunkInFlight }: { isChunkInFlight: boolean },
): void {
  const { transfer } = progress;
  const isForCurrentTransfer = transfer !== undefined && transfer.snapshot.lastIncludedIndex === lastIncludedIndex;
  if (!isForCurrentTransfer) return;
  if (isChunkInFlight && nextOffset === transfer.offset) return;
  transfer.offset = Math.min(nextOffset, transfer.snapshot.state.byteLength);
  // Stop the response timer. The leader sends the next chunk as soon as it isn't waiting for a response.
  progress.awaitingTicks = undefined;
}

/** Adds a chunk to the incoming snapshot if it is the next in order. A chunk of another snapshot starts over. */
function receiveChunk(raft: Raft, message: InstallSnapshot): IncomingSnapshot {
  const { stateMachine } = raft;
  const { term, lastIncludedIndex, lastIncludedTerm, totalBytes } = message;
  const partial = stateMachine.incoming;
  const isSameSnapshot =
    partial?.term === term && partial.lastIncludedIndex === lastIncludedIndex && partial.totalBytes === totalBytes;
  const incoming: IncomingSnapshot = isSameSnapshot
    ? partial
    : { term, lastIncludedIndex, lastIncludedTerm, totalBytes, chunks: [], offset: 0 };
  stateMachine.incoming = incoming;
  if (message.offset === incoming.offset && message.chunk.byteLength > 0) {
    incoming.chunks.push(message.chunk);
    incoming.offset += message.chunk.byteLength;
  }
  return incoming;
}

/**
 * §7: if the log contains the snapshot's last entry, later entries are kept. Otherwise the snapshot replaces the whole
 * log.
 */
function install(raft: Raft, message: InstallSnapshot, state: Uint8Array): void {
  const { stateMachine } = raft;
  const { lastIncludedIndex, lastIncludedTerm, membership } = message;
  assert(state.byteLength === message.totalBytes, "a snapshot is installed whole");
  if (stateMachine.log.termAt(lastIncludedIndex) === lastIncludedTerm) {
    // The log already has everything in the snapshot, and only needs to apply it.
    commitTo(raft, lastIncludedIndex);
    return;
  }
  const snapshot = { lastIncludedIndex, lastIncludedTerm, membership, state };
  const { log, memberships, snapshot: former } = stateMachine;
  // The application learns of this snapshot only in the next Ready, and may take its own snapshot of the old log until
  // then. So keep that log, even if a second snapshot arrives first.
  stateMachine.replaced ??= { log, memberships, snapshot: former };
  stateMachine.log = new RaftLog({ index: lastIncludedIndex, term: lastIncludedTerm });
  stateMachine.memberships = new MembershipHistory({ index: lastIncludedIndex, membership });
  stateMachine.snapshot = snapshot;
  stateMachine.snapshotToPersist = snapshot;
  stateMachine.handedToApply = lastIncludedIndex;
  commitTo(raft, lastIncludedIndex);
}

/** Resumes log replication to a follower that reports the snapshot as installed or unnecessary. */
function finishTransfer(raft: Raft, progress: Progress, { from, matchIndex }: InstallSnapshotResponse): void {
  if (matchIndex > raft.stateMachine.log.lastIndex) {
    // The follower has committed entries that this leader lacks, so the two logs have diverged.
    noteFault(raft, progress, { id: from, fault: "other-log" });
    return;
  }
  const hasAdvanced = advanceMatch(progress, matchIndex, raft.now);
  if (progress.transfer !== undefined) {
    // A delayed response may refer to an older snapshot than the one being sent. In that case, probe the log again.
    const includesTransfer = matchIndex >= progress.transfer.snapshot.lastIncludedIndex;
    if (includesTransfer) becomeReplicate(progress);
    else becomeProbe(progress, progress.matchIndex + 1);
  }
  if (hasAdvanced) advanceCommit(raft);
}

function respond(
  raft: Raft,
  { from, lastIncludedIndex, sentAt, round }: InstallSnapshot,
  answer: Pick<InstallSnapshotResponse, "nextOffset" | "done" | "matchIndex">,
): void {
  const { node, voting } = raft;
  const echoed = { lastIncludedIndex, sentAt, round };
  const { currentTerm: term } = voting;
  sendAfterPersist(raft, { type: "InstallSnapshotResponse", from: node.id, to: from, term, ...echoed, ...answer });
}

function concatenate({ chunks, offset: receivedBytes }: IncomingSnapshot): Uint8Array {
  const whole = new Uint8Array(receivedBytes);
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.byteLength;
  }
  return whole;
}
