// The core's public API: events in, Ready out. receive.ts passes messages to their handlers.
import { assert } from "../base/index.ts";
import { isReadingArchive } from "./archive.ts";
import { advanceCommit } from "./commit.ts";
import { compact, snapshotAt } from "./compaction.ts";
import { type InitialState, type NodeOptions, raftConfig, type TransportKind } from "./config.ts";
import { countOwnVoteIfDurable, protectsLeader, startElection } from "./election.ts";
import type { Entry, HardState, LogIndex, NodeId, Snapshot, Term } from "./entry.ts";
import {
  checkMembershipChange,
  handlePropose,
  handleProposeMembership,
  handleReadIndex,
  handleTransferLeadership,
  type ProposeResult,
  type Refusal,
  type RequestResult,
} from "./handlers/client-messages.ts";
import { checkInvariants, type Observed, observe } from "./invariants.ts";
import { missingCommit, noteCommit } from "./known-commit.ts";
import { noteDeath } from "./leader-death.ts";
import type { SliceBounds } from "./log.ts";
import type { LogArchive } from "./log-archive.ts";
import { logRoleChange, warn } from "./logger.ts";
import { isVoter, type Membership, type MembershipChange } from "./membership.ts";
import { faultOf } from "./message-fault.ts";
import type { Message } from "./messages.ts";
import { createRaft, isPromotable, type Raft } from "./raft.ts";
import { hasLease, leadsByClock, ledAt, releaseReads } from "./read-index.ts";
import type { ReadState, Ready } from "./ready.ts";
import { receive } from "./receive.ts";
import { replicate } from "./replication.ts";
import type { Role } from "./state/node-state.ts";
import type { KnownCommit } from "./state/voting-state.ts";
import { type FollowerPosition, followerPositionsOf, type RaftStatus, statusOf } from "./status.ts";
import { handleTick, reluctanceTicks } from "./timers.ts";
import { sendTimeoutNowIfCaughtUp, stepDown } from "./transfer.ts";

/**
 * One Raft replica as a deterministic state machine. The caller, called the shell, does all I/O. Every input carries
 * `now`, a monotonic clock in ms that the shell reads when it handles the event. After inputs, while `hasReady()`, the
 * shell takes `ready()`, does what Ready says, and calls `advance()`. A broken invariant throws AssertionError; the
 * node must not be used afterwards. Messages from peers never cause that, and a rejected request returns its reason.
 */
export class RaftNode {
  readonly #raft: Raft;
  /** True if another #flush would have nothing to do. */
  #flushed = false;
  /** The numbers of the latest Readys that were handed out, written and applied. */
  #lastReady = 0;
  #lastWrittenReady = 0;
  #lastAppliedReady = 0;

  /**
   * Creates a follower. `initial` is the state that was durable when the node last stopped. If `now` is omitted, the
   * clock starts with the first event. Throws RangeError for an invalid setting, and AssertionError if `initial` is
   * inconsistent.
   */
  constructor(options: NodeOptions, initial: InitialState, now?: number) {
    this.#raft = createRaft(options, initial, now);
  }

  /** One tick of the node's timer has passed. */
  tick(now: number): void {
    this.#handle(now, (raft) => {
      handleTick(raft);
      sendTimeoutNowIfCaughtUp(raft);
    });
  }

  /**
   * Handles a message from another node. Messages may be lost, duplicated, delayed and reordered. A message that is
   * addressed to another node is ignored, and an invalid one is logged and ignored.
   */
  step(message: Message, now: number): void {
    this.#handle(now, (raft) => {
      if (message.to !== raft.node.id) return;
      const fault = faultOf(raft, message);
      if (fault === undefined) receive(raft, message);
      else warn(raft, `refuses ${message.type} of ${message.from}: ${fault}`);
    });
  }

  /**
   * Starts an election now (with PreVote) instead of at the election timeout. Does nothing on a leader or a non-voter.
   * It also does nothing within `leaseTicks` of a restart or of a message from a leader, whose lease may still be
   * valid.
   */
  campaign(now: number): void {
    this.#handle(now, (raft) => {
      if (isPromotable(raft) && !protectsLeader(raft)) startElection(raft, "pre-vote");
    });
  }

  /**
   * Reports that another node's process has died: its kernel has closed its connections, and refuses new ones. If it
   * was the leader, it is replaced without an election timeout. A false report costs only an election. It would break
   * leader leases, so reports are ignored with `leaseReads`.
   */
  peerDied(id: NodeId, now: number): void {
    this.#handle(now, (raft) => noteDeath(raft, id));
  }

  /**
   * Appends a command to the leader's log. The array must not be changed afterwards. Commands that are proposed before
   * the next Ready share their messages and one sync. If a rejection names a `leader`, retry on that node.
   */
  propose(command: Uint8Array, now: number): ProposeResult {
    return this.#handle(now, (raft) => handlePropose(raft, command));
  }

  /**
   * Appends a change of the membership; see changeMembership. Only one proposal can be in progress at a time, but it
   * can contain several changes. A leader that removes itself steps down when the change is committed.
   */
  proposeMembership(changes: readonly MembershipChange[], now: number): ProposeResult {
    return this.#handle(now, (raft) => handleProposeMembership(raft, changes));
  }

  /** Returns why proposeMembership would reject these changes now, or undefined if it would accept them. */
  refusalOfMembership(changes: readonly MembershipChange[]): Refusal | undefined {
    const checked = checkMembershipChange(this.#raft, changes);
    // Only a Refusal has the field `accepted`, which is always false.
    const isRefusal = "accepted" in checked;
    return isRefusal ? checked : undefined;
  }

  /**
   * Requests a linearizable read. A later Ready contains a ReadState with the same context; serve the read after
   * applying that Ready's committed entries. If the leader changes or a message is lost, no ReadState arrives, and you
   * must retry. Each read needs its own context; otherwise a later read could receive the result of an earlier one.
   */
  readIndex(context: string, now: number): RequestResult {
    return this.#handle(now, (raft) => handleReadIndex(raft, context));
  }

  /**
   * Reports that a learner has restarted, perhaps with an empty disk, which voids its earlier acknowledgements. Ignored
   * for a voter, whose acknowledgements may have committed entries.
   */
  learnerRestarted(id: NodeId, now: number): void {
    this.#handle(now, ({ leader, stateMachine }) => {
      const progress = leader?.progress.get(id);
      if (progress !== undefined && !isVoter(stateMachine.memberships.current, id)) progress.matchIndex = 0;
    });
  }

  /**
   * Starts to transfer leadership to `target`. The transfer is complete when this node is no longer the leader, and is
   * abandoned after an election timeout. Proposals are rejected meanwhile.
   */
  transferLeadership(target: NodeId, now: number): RequestResult {
    return this.#handle(now, (raft) => handleTransferLeadership(raft, target));
  }

  /**
   * Gives up leadership immediately, without a successor, a disk write or a round trip. Does nothing on other nodes.
   * The cluster then has no leader for an election timeout, so try `transferLeadership` first.
   */
  stepDown(now: number): void {
    this.#handle(now, stepDown);
  }

  /**
   * Sets whether this node avoids leadership, for example while its disk is slow. A reluctant node ignores leadership
   * transfers, and waits three election timeouts longer before it campaigns. It still votes as usual, and still becomes
   * leader if no other node can.
   */
  setReluctant(isReluctant: boolean): void {
    this.#raft.node.isReluctant = isReluctant;
  }

  /** Restores a `missingCommit` that was saved before a restart. Call it before any other input. */
  noteCommit(commit: KnownCommit): void {
    noteCommit(this.#raft, commit);
  }

  /**
   * Changes the setting `resendTicks`, for a caller that measures the round trip. It also applies to messages that are
   * already in flight. Throws RangeError unless the value is a positive whole number.
   */
  setResendTicks(resendTicks: number): void {
    const raft = this.#raft;
    if (resendTicks !== raft.config.resendTicks) raft.config = raftConfig({ ...raft.config, resendTicks });
  }

  /**
   * Discards log entries that a durable snapshot at `index` covers (§7). Keeps the newest `keepEntries` of them for
   * lagging followers. By default it keeps those that responsive followers still need, up to `catchUpBytesMax`. `index`
   * must be applied. A snapshot older than the current one is ignored. A snapshot transfer is never aborted.
   */
  compact({ index, state, keepEntries }: { index: LogIndex; state: Uint8Array; keepEntries?: number }): void {
    this.#change((raft) => compact(raft, { index, state, keepEntries }));
  }

  /**
   * Lets this node, whenever it leads, send compacted entries from `archive` instead of a snapshot. `followerPositions`
   * tells which entries are worth keeping. Without an archive, only the entries in memory are sent.
   */
  setArchive(archive: LogArchive): void {
    this.#raft.archive = archive;
    this.#flushed = false;
  }

  /**
   * Builds the snapshot of `state` at `index`. Make it durable, then call `compact`. If a Ready has meanwhile delivered
   * a newer snapshot from the leader, returns that one, so that an older one never replaces it.
   */
  snapshotAt({ index, state }: { index: LogIndex; state: Uint8Array }): Snapshot {
    return snapshotAt(this.#raft, { index, state });
  }

  /** Whether ready() would contain anything that no earlier Ready has handed to the caller. */
  hasReady(): boolean {
    const { outbox, stateMachine, node, voting } = this.#raft;
    this.#flush();
    return (
      outbox.messages.length > 0 ||
      outbox.messagesAfterPersist.length > 0 ||
      (outbox.readStates.length > 0 && this.#hasServableRead) ||
      stateMachine.log.handedIndex < stateMachine.log.lastIndex ||
      stateMachine.snapshotToPersist !== undefined ||
      stateMachine.handedToApply < stateMachine.commitIndex ||
      this.#isHardStateNew ||
      outbox.handedRole !== node.role ||
      outbox.handedLeader !== voting.leader
    );
  }

  /** Returns all outstanding work, once. See Ready for what to do with it. */
  ready(): Ready {
    const { config, outbox, stateMachine, node, voting } = this.#raft;
    this.#flush();
    const hardState = this.#changedHardState();
    const hasNewTermOrVote =
      hardState !== undefined &&
      (hardState.currentTerm !== outbox.handedHardState.currentTerm ||
        hardState.votedFor !== outbox.handedHardState.votedFor);
    if (hardState !== undefined) outbox.handedHardState = hardState;
    const committedEntries = stateMachine.log.slice({
      from: stateMachine.handedToApply + 1,
      to: stateMachine.commitIndex,
      entriesMax: config.committedEntriesPerReadyMax,
    });
    stateMachine.handedToApply += committedEntries.length;
    outbox.handedRole = node.role;
    outbox.handedLeader = voting.leader;
    const readStates = outbox.readStates.length > 0 ? this.#takeServableReads() : [];
    const snapshot = stateMachine.snapshotToPersist;
    const entries = stateMachine.log.takeUnhanded();
    const ready: Ready = {
      number: ++this.#lastReady,
      role: node.role,
      leader: voting.leader,
      messages: outbox.messages,
      snapshot,
      entries,
      mustSync: snapshot !== undefined || entries.length > 0 || hasNewTermOrVote,
      hardState,
      messagesAfterPersist: outbox.messagesAfterPersist,
      committedEntries,
      readStates,
    };
    outbox.messages = [];
    outbox.messagesAfterPersist = [];
    stateMachine.snapshotToPersist = undefined;
    stateMachine.replaced = undefined;
    return ready;
  }

  /** Reports that a Ready has been persisted, sent and applied. Equivalent to calling `written` and `applied`. */
  advance(ready: Ready): void {
    this.#change((raft) => {
      this.#noteApplied(raft, ready);
      this.#noteWritten(raft, ready);
    });
  }

  /**
   * Reports that the writes of a Ready are durable. A leader counts them towards the commit index immediately, even if
   * earlier entries are still being applied. A shell that pipelines its Readys calls this and `applied` instead of
   * `advance`. Throws AssertionError if an earlier Ready isn't written yet.
   */
  written(ready: Ready): void {
    this.#change((raft) => this.#noteWritten(raft, ready));
  }

  /**
   * Reports that the snapshot and the committed entries of a Ready are applied. Throws AssertionError if an earlier
   * Ready isn't applied yet.
   */
  applied(ready: Ready): void {
    this.#change((raft) => this.#noteApplied(raft, ready));
  }

  /** A copy of the node's state, for display. */
  status(): RaftStatus {
    return statusOf(this.#raft);
  }

  /**
   * Returns the state that determines what the node does next, so that JSON.stringify(node) is equal for nodes that
   * would behave alike. It omits the settings, the clock, the random generator, and the PreVote request that is held
   * for `peerDied`. The fields may change with any version.
   */
  toJSON(): unknown {
    const { config: _config, logger: _logger, archive: _archive, prng: _prng, now: _now, ...state } = this.#raft;
    const { leader, voting, forwardedReads, ...rest } = state;
    return {
      ...rest,
      voting: { ...voting, votesReceived: [...voting.votesReceived], heldPreVote: undefined },
      leader: leader && { ...leader, progress: [...leader.progress] },
      reads: [...forwardedReads.contexts],
    };
  }

  // The fields of status() as getters, which spare frequent callers the copy.
  get role(): Role {
    return this.#raft.node.role;
  }
  get term(): Term {
    return this.#raft.voting.currentTerm;
  }
  get votedFor(): NodeId | undefined {
    return this.#raft.voting.votedFor;
  }
  get leader(): NodeId | undefined {
    return this.#raft.voting.leader;
  }
  /**
   * Whether a leader's log has contradicted entries that are committed here. That means that a disk has lost entries,
   * or belongs to another cluster. Stop the node if so: its state machine may hold writes that the cluster lacks.
   */
  get hasForked(): boolean {
    return this.#raft.node.hasForked;
  }
  /**
   * A committed entry that this node's log is known to lack. Until the log has it, the node does not campaign, and votes
   * only for a log that has it. To keep that protection after a rollback of the disk and a further restart, save the
   * value, and pass it to `noteCommit`.
   */
  get missingCommit(): KnownCommit | undefined {
    return missingCommit(this.#raft);
  }
  get firstIndex(): LogIndex {
    return this.#raft.stateMachine.log.firstIndex;
  }
  get lastIndex(): LogIndex {
    return this.#raft.stateMachine.log.lastIndex;
  }
  get commitIndex(): LogIndex {
    return this.#raft.stateMachine.commitIndex;
  }
  get lastApplied(): LogIndex {
    return this.#raft.stateMachine.lastApplied;
  }
  get membership(): Membership {
    return this.#raft.stateMachine.memberships.current;
  }
  /** Returns the membership in effect at `index`. For a compacted index, returns the oldest known membership. */
  membershipAt(index: LogIndex): Membership {
    // Until a Ready has delivered a snapshot from the leader, the caller's indexes refer to the log that it replaced.
    const { log, memberships } = this.#raft.stateMachine.replaced ?? this.#raft.stateMachine;
    return memberships.at(Math.max(index, log.firstIndex - 1));
  }
  /** Returns the log entries within `bounds`, committed or not, or undefined if `from` has been compacted. */
  entries(bounds: SliceBounds): readonly Entry[] | undefined {
    const { log } = this.#raft.stateMachine;
    return bounds.from < log.firstIndex ? undefined : log.slice(bounds);
  }
  /** The size of the entries in memory: their commands, plus a fixed overhead for each entry. */
  get logBytes(): number {
    return this.logBytesAfter(this.firstIndex - 1);
  }
  /** The part of `logBytes` that would remain after a compaction up to `index`, which must not exceed `lastIndex`. */
  logBytesAfter(index: LogIndex): number {
    return this.#raft.stateMachine.log.bytesAfter(index);
  }
  /**
   * The latest time (ms) at which a quorum certainly followed this node. It is Infinity if the node is a quorum by
   * itself, and -Infinity if the node doesn't lead.
   */
  get ledAt(): number {
    return ledAt(this.#raft);
  }
  /**
   * Whether the clock proves that no other node can have become leader yet. Assumes that clock drift stays within
   * `clockDriftMax`, and that no node was wrongly notified of this node's death (`peerDied`). It is meant for an
   * application's own leases, which rely on clocks anyway.
   */
  leadsByClock(now: number): boolean {
    return leadsByClock(this.#raft, now);
  }
  /** Whether this node holds a leader lease, and can therefore serve reads without contacting a quorum. */
  get lease(): boolean {
    return hasLease(this.#raft);
  }
  /** The kind of transport; see RaftConfig. */
  get transport(): TransportKind {
    return this.#raft.config.transport ?? "datagram";
  }
  /** Ticks since the election timer was last reset. */
  get electionElapsedTicks(): number {
    return this.#raft.node.electionElapsedTicks;
  }
  /**
   * Ticks until the election timer fires, unless it is reset. Undefined on a leader and on a non-voter, which start no
   * election.
   */
  get electionRemainingTicks(): number | undefined {
    const { node, leader } = this.#raft;
    if (leader !== undefined || !isPromotable(this.#raft)) return undefined;
    return Math.max(1, node.randomizedElectionTimeoutTicks + reluctanceTicks(this.#raft) - node.electionElapsedTicks);
  }
  /** The voters whose votes, or pre-votes, this node has counted in its current campaign. */
  get votesGranted(): readonly NodeId[] {
    const { votesReceived } = this.#raft.voting;
    return [...votesReceived.keys()].filter((id) => votesReceived.get(id));
  }
  /** Whether this node is sending a snapshot to a responsive follower, which will then need the entries after it. */
  get isSendingSnapshot(): boolean {
    const { leader } = this.#raft;
    return leader !== undefined && [...leader.progress.values()].some((p) => p.state === "snapshot" && p.responsive);
  }
  /** On the leader, the position of each voter and learner that can receive entries. Empty on other nodes. */
  get followerPositions(): readonly FollowerPosition[] {
    return followerPositionsOf(this.#raft);
  }
  /** Returns a follower's match index, or undefined if this node doesn't lead or has no such follower. */
  matchIndexOf(follower: NodeId): LogIndex | undefined {
    return this.#raft.leader?.progress.get(follower)?.matchIndex;
  }

  /**
   * On the leader, whether a follower has responded within the last heartbeat interval. It is also true for one
   * interval after this node was elected or the follower was added.
   */
  hasJustHeardFrom(follower: NodeId): boolean {
    const { leader, config } = this.#raft;
    const progress = leader?.progress.get(follower);
    return progress !== undefined && progress.ticksSinceHeard <= config.heartbeatTicks;
  }

  #noteWritten(raft: Raft, ready: Ready): void {
    // Otherwise entries of the Ready that was left out would count as durable.
    assert(
      ready.number === this.#lastWrittenReady + 1,
      "Readys are written in the order in which they were handed out",
    );
    this.#lastWrittenReady = ready.number;
    const { stateMachine, voting } = raft;
    const lastEntry = ready.entries.at(-1);
    if (lastEntry !== undefined) stateMachine.log.markDurable(lastEntry);
    if (ready.hardState !== undefined) voting.durableTerm = ready.hardState.currentTerm;
    countOwnVoteIfDurable(raft);
    if (raft.leader === undefined) return;
    const hasCommitted = advanceCommit(raft);
    if (hasCommitted) releaseReads(raft);
  }

  #noteApplied({ stateMachine }: Raft, ready: Ready): void {
    assert(
      ready.number === this.#lastAppliedReady + 1,
      "Readys are applied in the order in which they were handed out",
    );
    this.#lastAppliedReady = ready.number;
    const lastEntry = ready.committedEntries.at(-1);
    // Committed entries follow the Ready's snapshot, if it has one. A Ready with neither has applied nothing.
    const appliedIndex = lastEntry === undefined ? ready.snapshot?.lastIncludedIndex : lastEntry.index;
    if (appliedIndex !== undefined) stateMachine.lastApplied = Math.max(stateMachine.lastApplied, appliedIndex);
  }

  /** Handles an event that happened at `now`. */
  #handle<Result>(now: number, handler: (raft: Raft) => Result): Result {
    const raft = this.#raft;
    assert(now >= raft.now, "the clock is monotonic");
    raft.now = now;
    // If the node was created without `now`, Infinity stands in for its unknown start time, and the first event
    // replaces it here. Any other value is at most `now`, and stays unchanged.
    raft.node.leaderlessStartAt = Math.min(raft.node.leaderlessStartAt, now);
    raft.node.lastLeaderContactAt = Math.min(raft.node.lastLeaderContactAt, now);
    return this.#change(handler);
  }

  /** Runs a handler that changes the state, then logs any change of role and checks the invariants. */
  #change<Result>(handler: (raft: Raft) => Result): Result {
    const raft = this.#raft;
    this.#flushed = false;
    const before: Observed = observe(raft);
    const result = handler(raft);
    logRoleChange(raft, before);
    checkInvariants(raft, before);
    return result;
  }

  /**
   * Generates the leader's messages. Deferring this to the next Ready batches all proposals and reads since the last.
   */
  #flush(): void {
    if (this.#flushed) return;
    replicate(this.#raft);
    releaseReads(this.#raft);
    this.#flushed = !isReadingArchive(this.#raft);
  }

  get #hasServableRead(): boolean {
    const { outbox, stateMachine } = this.#raft;
    return outbox.readStates.some((read) => read.readIndex <= stateMachine.handedToApply);
  }

  /**
   * Removes and returns the reads whose read index has been handed out for applying. The others must wait, because a
   * follower may learn a read index before it has the entries.
   */
  #takeServableReads(): ReadState[] {
    const { outbox, stateMachine } = this.#raft;
    const isServable = (read: ReadState) => read.readIndex <= stateMachine.handedToApply;
    const servable = outbox.readStates.filter(isServable);
    outbox.readStates = outbox.readStates.filter((read) => !isServable(read));
    return servable;
  }

  get #isHardStateNew(): boolean {
    const { voting, stateMachine, outbox } = this.#raft;
    const { currentTerm, votedFor } = voting;
    const { commitIndex } = stateMachine;
    const handed = outbox.handedHardState;
    const isSame =
      handed.currentTerm === currentTerm && handed.votedFor === votedFor && handed.commitIndex === commitIndex;
    return !isSame;
  }

  #changedHardState(): HardState | undefined {
    const { voting, stateMachine } = this.#raft;
    const { currentTerm, votedFor } = voting;
    return this.#isHardStateNew ? { currentTerm, votedFor, commitIndex: stateMachine.commitIndex } : undefined;
  }
}
