// Log replication: decides which messages the leader sends to each follower in the next Ready.
//
// Eager replication sends new entries to all followers. Thrifty replication sends them only to a bare quorum, and the
// followers take turns. Messages also carry the read round, a counter that confirms pending reads (read-index.ts).
//
// On a stream transport such as TCP, a heartbeat could queue behind large entries. The leader therefore also sends
// "overtaking" heartbeats, which the transport delivers on a second stream (stream-transport.ts).
import { assert } from "../base/index.ts";
import { archivedEntries, isArchived, knownTermAt } from "./archive.ts";
import { type Entry, entryBytes, type LogIndex, type NodeId } from "./entry.ts";
import { linksAreLossy } from "./link-quality.ts";
import { isVoter } from "./membership.ts";
import type { AppendEntries } from "./messages.ts";
import { becomeSnapshot, type Progress } from "./progress.ts";
import { completeQuorum, isQuorum } from "./quorum.ts";
import { type Raft, send } from "./raft.ts";
import type { LeaderState } from "./state/leader-state.ts";
import { hasEntriesQueuedOnStream, sendOvertakingHeartbeat, usesStreamTransport } from "./stream-transport.ts";

/**
 * Sends each follower what is due: new entries, a heartbeat, a read round, a commit index. Called before each Ready;
 * idempotent.
 */
export function replicate(raft: Raft): void {
  const { leader } = raft;
  if (leader === undefined) return;
  openReadRound(leader);
  sendHeartbeats(raft, leader);
  for (const id of entryTargets(raft)) sendWhatFits(raft, id);
  sendReadRound(raft, leader);
}

/** Sends one AppendEntries (or snapshot chunk), with as many entries as fit, or none. */
export function sendAppend(raft: Raft, id: NodeId, { replyWanted }: { replyWanted: boolean }): void {
  const { config, leader, stateMachine, voting } = raft;
  const progress = leader?.progress.get(id);
  assert(leader !== undefined && progress !== undefined, "the leader tracks the recipient's progress");
  const { log } = stateMachine;
  // A follower with a lost or diverged log must get only heartbeats, at a position that never needs a snapshot. The
  // commit index tells a follower that has lost its log the term of the entry that it lacks (known-commit.ts).
  if (progress.fault === "lost-log") progress.nextIndex = Math.max(stateMachine.commitIndex, progress.matchIndex) + 1;
  if (progress.fault === "other-log") progress.nextIndex = log.lastIndex + 1;
  const prevLogIndex = progress.nextIndex - 1;
  const prevLogTerm = knownTermAt(raft, prevLogIndex);
  // Continue a snapshot transfer, or start one if the previous entry has been compacted, so that its term is unknown.
  if (progress.state === "snapshot" || prevLogTerm === undefined) {
    sendSnapshotChunk(raft, id, progress);
    return;
  }
  const entries = mayCarryEntries(raft, progress) ? nextEntries(raft, id, progress.nextIndex) : [];
  const expectsResponse = replyWanted || entries.length > 0 || progress.state === "probe";
  const message: AppendEntries = {
    type: "AppendEntries",
    from: raft.node.id,
    to: id,
    term: voting.currentTerm,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit: stateMachine.commitIndex,
    replyWanted: expectsResponse,
    sentAt: raft.now,
    round: leader.round,
  };
  const mayOvertake = usesStreamTransport(config) && entries.length === 0 && progress.inflights.count === 0;
  send(raft, mayOvertake ? { ...message, mayOvertake } : message);
  if (mayOvertake) progress.ticksSinceOvertaking = 0;
  assert(prevLogTerm <= voting.currentTerm, "no entry is newer than the leader's term");
  progress.sentCommit = stateMachine.commitIndex;
  if (progress.state === "replicate" && entries.length > 0) {
    progress.nextIndex += entries.length;
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    progress.inflights.add({ lastIndex: progress.nextIndex - 1, bytes });
  }
  noteSent(progress, { round: expectsResponse ? leader.round : undefined });
}

/** Returns the entries for one message, from memory or from the archive. */
function nextEntries(raft: Raft, id: NodeId, from: LogIndex): Entry[] {
  if (isArchived(raft, from)) return archivedEntries(raft, id, from);
  const { config, stateMachine } = raft;
  return stateMachine.log.slice({ from, entriesMax: config.entriesPerMessageMax, bytesMax: config.messageBytesMax });
}

/** Whether flow control allows another message, and the follower's next entries need not be loaded first. */
function maySendEntries(raft: Raft, id: NodeId, { inflights, nextIndex }: Progress): boolean {
  if (inflights.isFull(raft.config)) return false;
  return !isArchived(raft, nextIndex) || archivedEntries(raft, id, nextIndex).length > 0;
}

/**
 * Whether all entries up to `index` have reached the follower or are in flight. A pending probe is assumed to succeed.
 * Returns false for a follower that needs a snapshot.
 */
function isCovered(progress: Progress, index: LogIndex): boolean {
  if (progress.fault !== undefined) return false;
  if (progress.state === "replicate") return progress.nextIndex > index;
  return progress.state === "probe" && awaitsResponse(progress);
}

function awaitsResponse(progress: Progress): boolean {
  return progress.awaitingTicks !== undefined;
}

/** The followers that receive entries now. */
function entryTargets(raft: Raft): NodeId[] {
  const { config, leader, stateMachine } = raft;
  if (leader === undefined) return [];
  const waiting: NodeId[] = [];
  for (const [id, progress] of leader.progress) if (needsEntries(raft, id, progress)) waiting.push(id);
  if (config.replication === "eager") return waiting;
  const { lastIndex } = stateMachine.log;
  // Snapshots and leadership transfers don't wait for the follower's turn.
  const urgent = waiting.filter(
    (id) => id === leader.transfer?.target || leader.progress.get(id)?.state === "snapshot",
  );
  if (stateMachine.commitIndex >= lastIndex) return urgent;
  if (linksAreLossy(leader)) return waiting;
  const covered = new Set([raft.node.id]);
  for (const [id, progress] of leader.progress) if (isCovered(progress, lastIndex)) covered.add(id);
  const quorum = completeQuorum(stateMachine.memberships.current, covered, inRotationOrder(raft, waiting));
  return [...new Set([...urgent, ...quorum])];
}

/**
 * Whether there is something to send to the follower (entries, a probe, a chunk or a commit), and flow control allows
 * it.
 */
function needsEntries(raft: Raft, id: NodeId, progress: Progress): boolean {
  const { leader, stateMachine, config } = raft;
  if (!progress.responsive || progress.fault !== undefined) return false;
  // Probes and snapshot chunks are sent one at a time.
  if (progress.state !== "replicate") return !awaitsResponse(progress);
  if (progress.nextIndex <= stateMachine.log.lastIndex) return maySendEntries(raft, id, progress);
  // All entries have been sent. Thrifty replication usually lets a new commit index wait for the next message.
  const mustHearCommit = config.replication === "eager" || leader?.transfer?.target === id;
  return mustHearCommit && progress.sentCommit < stateMachine.commitIndex;
}

/** Sorts followers for thrifty replication: those without a missed response first, then the longest idle first. */
function inRotationOrder(raft: Raft, ids: readonly NodeId[]): NodeId[] {
  const followers = ids.map((id) => {
    const progress = raft.leader?.progress.get(id);
    assert(progress !== undefined, "only followers are in the send rotation");
    return { id, hasMissed: progress.misses > 0, idleTicks: progress.ticksSinceSent };
  });
  followers.sort((a, b) => {
    if (a.hasMissed !== b.hasMissed) return a.hasMissed ? 1 : -1;
    // Both values may be Infinity, whose difference is NaN.
    return a.idleTicks === b.idleTicks ? 0 : b.idleTicks - a.idleTicks;
  });
  return followers.map(({ id }) => id);
}

/** Sends message after message, until the follower has everything or its window is full. */
function sendWhatFits(raft: Raft, id: NodeId): void {
  const progress = raft.leader?.progress.get(id);
  assert(progress !== undefined, "entries are sent only to followers");
  do {
    const previousNextIndex = progress.nextIndex;
    sendAppend(raft, id, { replyWanted: true });
    // Stop after a probe or a snapshot chunk, which are sent one at a time, and after an append without entries.
    if (progress.state !== "replicate" || progress.nextIndex === previousNextIndex) return;
  } while (progress.nextIndex <= raft.stateMachine.log.lastIndex && maySendEntries(raft, id, progress));
}

/**
 * Whether the next append may contain entries. A probe normally does, because its guess of nextIndex is often right. On
 * a stream it doesn't, because each retry would queue the entries again. They would also pile up for an unresponsive
 * follower.
 */
function mayCarryEntries(raft: Raft, progress: Progress): boolean {
  if (progress.fault !== undefined) return false;
  if (usesStreamTransport(raft.config) && progress.state === "probe") return false;
  return progress.responsive && !progress.inflights.isFull(raft.config);
}

/** Sends the heartbeats that are due. Any append prevents an election (§5.2), so only idle followers need one. */
function sendHeartbeats(raft: Raft, leader: LeaderState): void {
  const due: NodeId[] = [];
  for (const [id, progress] of leader.progress) {
    if (isHeartbeatDue(raft, progress)) due.push(id);
    if (hasEntriesQueuedOnStream(raft, progress) && progress.ticksSinceOvertaking >= raft.config.heartbeatTicks) {
      sendOvertakingHeartbeat(raft, id);
    }
  }
  if (due.length === 0) return;
  if (raft.config.replication === "eager") {
    for (const id of due) sendAppend(raft, id, { replyWanted: true });
    return;
  }
  const responders = chooseResponders(raft, leader, due);
  for (const id of due) sendAppend(raft, id, { replyWanted: responders.includes(id) });
}

/**
 * Whether the follower needs a heartbeat now. An unresponsive follower gets them at half the normal rate. When the
 * leader is about to lose its quorum, silent followers get them at four times the normal rate.
 */
function isHeartbeatDue(raft: Raft, progress: Progress): boolean {
  const { heartbeatTicks } = raft.config;
  const heartbeatIntervals = progress.responsive ? 1 : 2;
  if (progress.ticksSinceSent >= heartbeatIntervals * heartbeatTicks) return true;
  return 4 * progress.ticksSinceSent >= heartbeatTicks && isQuorumAtRisk(raft, progress);
}

/**
 * Whether neither this follower nor a quorum has responded for half an election timeout. After a whole timeout,
 * CheckQuorum makes the leader step down.
 */
function isQuorumAtRisk(raft: Raft, progress: Progress): boolean {
  const { leader, config, stateMachine, node } = raft;
  const isSilent = (ticks: number) => 2 * ticks >= config.electionTimeoutTicks;
  if (leader === undefined || !isSilent(progress.ticksSinceHeard)) return false;
  const silentTicks = (id: NodeId) => leader.progress.get(id)?.ticksSinceHeard ?? Number.POSITIVE_INFINITY;
  const has = (id: NodeId) => id === node.id || !isSilent(silentTicks(id));
  return !isQuorum(stateMachine.memberships.current, { has });
}

/**
 * Chooses the followers that must respond to a thrifty heartbeat: those that missed their last response, and enough
 * others to keep the quorum fresh for CheckQuorum and the lease. A response is fresh for a quarter of an election
 * timeout.
 */
function chooseResponders(raft: Raft, leader: LeaderState, due: readonly NodeId[]): NodeId[] {
  const isFresh = (p: Progress) => 4 * p.ticksSinceHeard < raft.config.electionTimeoutTicks;
  const fresh = new Set([raft.node.id]);
  for (const [id, progress] of leader.progress) if (isFresh(progress)) fresh.add(id);
  const missed = due.filter((id) => (leader.progress.get(id)?.misses ?? 0) > 0);
  return [...missed, ...completeQuorum(raft.stateMachine.memberships.current, fresh, inRotationOrder(raft, due))];
}

/** Starts a new read round for all reads that arrived since the last Ready (dissertation §6.4). */
function openReadRound(leader: LeaderState): void {
  if (leader.pendingReads.length === 0) return;
  const waiting = leader.pendingReads.filter((read) => read.round === undefined);
  if (waiting.length === 0) return;
  leader.round++;
  for (const read of waiting) read.round = leader.round;
}

/**
 * Sends the current read round to a quorum (thrifty) or to all voters (eager). Skips followers that have acknowledged
 * the round, or to which it is already in flight.
 */
function sendReadRound(raft: Raft, leader: LeaderState): void {
  if (leader.pendingReads.length === 0) return;
  const membership = raft.stateMachine.memberships.current;
  const covered = new Set([raft.node.id]);
  const voters: NodeId[] = [];
  for (const [id, progress] of leader.progress) {
    const isAcknowledged = progress.ackedRound >= leader.round;
    const isInFlight = progress.sentRound >= leader.round && awaitsResponse(progress);
    if (isAcknowledged || isInFlight) covered.add(id);
    else if (progress.responsive && isVoter(membership, id)) voters.push(id);
  }
  const chosen =
    raft.config.replication === "eager" ? voters : completeQuorum(membership, covered, inRotationOrder(raft, voters));
  for (const id of chosen) {
    const progress = leader.progress.get(id);
    if (progress !== undefined && hasEntriesQueuedOnStream(raft, progress)) sendOvertakingHeartbeat(raft, id);
    else sendAppend(raft, id, { replyWanted: true });
  }
}

/** Sends the next snapshot chunk to a follower that needs compacted entries (§7). One chunk is in flight at a time. */
function sendSnapshotChunk(raft: Raft, id: NodeId, progress: Progress): void {
  const { config, leader, stateMachine } = raft;
  const { snapshot } = stateMachine;
  assert(leader !== undefined && snapshot !== undefined, "compacted entries are in a snapshot");
  // A transfer keeps its snapshot even if the leader compacts again. It switches to the newest snapshot only while the
  // follower is unresponsive and the transfer is still at offset 0.
  const maySwitchSnapshot = !progress.responsive && progress.transfer?.offset === 0;
  if (progress.state !== "snapshot" || maySwitchSnapshot) becomeSnapshot(progress, snapshot);
  const { transfer } = progress;
  assert(transfer !== undefined, "a follower in state snapshot has a transfer");
  const { state, lastIncludedIndex, lastIncludedTerm, membership } = transfer.snapshot;
  // While a chunk is in flight, and while the follower is unresponsive, heartbeats and read rounds are sent without a
  // chunk.
  const withoutChunk = !progress.responsive || awaitsResponse(progress);
  const end = withoutChunk ? transfer.offset : transfer.offset + config.snapshotChunkBytesMax;
  send(raft, {
    type: "InstallSnapshot",
    from: raft.node.id,
    to: id,
    term: raft.voting.currentTerm,
    lastIncludedIndex,
    lastIncludedTerm,
    membership,
    offset: transfer.offset,
    chunk: state.subarray(transfer.offset, end),
    totalBytes: state.byteLength,
    sentAt: raft.now,
    round: leader.round,
  });
  noteSent(progress, { round: leader.round });
}

/**
 * Records a sent message. `round` is the read round that a response would confirm, or undefined if none is expected.
 */
function noteSent(progress: Progress, { round }: { round: number | undefined }): void {
  progress.ticksSinceSent = 0;
  if (round === undefined) return;
  // Start the response timer, unless it is already running for an earlier message.
  progress.awaitingTicks ??= 0;
  progress.sentRound = round;
}
