// The state of one replica and its outbox: everything that the handlers read and write. The state has four groups by
// topic: node, voting, state machine and leader. Figure 2 of the paper has three: persistent, volatile, and volatile on
// leaders.
import { assert, Prng } from "../base/index.ts";
import { type InitialState, type Logger, type NodeOptions, type RaftConfig, raftConfig } from "./config.ts";
import type { Entry, HardState, LogIndex, NodeId, Term } from "./entry.ts";
import { RaftLog } from "./log.ts";
import type { LogArchive } from "./log-archive.ts";
import { isVoter } from "./membership.ts";
import { MembershipHistory } from "./membership-history.ts";
import type { Message } from "./messages.ts";
import type { ReadState } from "./ready.ts";
import type { LeaderState } from "./state/leader-state.ts";
import type { NodeState, Role } from "./state/node-state.ts";
import type { StateMachineState } from "./state/state-machine-state.ts";
import type { VotingState } from "./state/voting-state.ts";

export interface Raft {
  /** Replaced only by RaftNode.setResendTicks. */
  config: RaftConfig;
  readonly logger: Logger | undefined;
  /** Set by RaftNode.setArchive. */
  archive: LogArchive | undefined;
  lastWarning: string | undefined;
  readonly prng: Prng;
  /**
   * The time of the latest event, in ms of a monotonic clock. If the node was created without a time, it is -Infinity
   * until the first event.
   */
  now: number;
  readonly node: NodeState;
  readonly voting: VotingState;
  readonly stateMachine: StateMachineState;
  /** Defined exactly while the role is leader. */
  leader: LeaderState | undefined;
  readonly outbox: Outbox;
  readonly forwardedReads: ForwardedReads;
}

/** The reads that this node has forwarded to its leader, and that aren't answered yet. */
export interface ForwardedReads {
  /** Distinguishes this run of the node from those before a restart, whose read indexes may be stale. */
  readonly runId: string;
  /** The number of reads so far. */
  count: number;
  /** Maps the context sent to the leader to the caller's context, and to the commit index when the read began. */
  readonly contexts: Map<string, { readonly context: string; readonly commitIndex: LogIndex }>;
}

/** Output that no Ready has returned yet. */
export interface Outbox {
  messages: Message[];
  messagesAfterPersist: Message[];
  readStates: ReadState[];
  /** The values that the caller last received in a Ready, kept to detect changes. */
  handedHardState: HardState;
  handedRole: Role;
  handedLeader: NodeId | undefined;
}

/**
 * Creates a follower from its persisted state. Throws RangeError for an invalid setting, and AssertionError if that
 * state is inconsistent.
 */
export function createRaft(options: NodeOptions, initial: InitialState, now: number | undefined): Raft {
  const { seed, logger, ...settings } = options;
  const config = raftConfig(settings);
  const { snapshot, hardState } = initial;
  const base = { index: snapshot?.lastIncludedIndex ?? 0, term: snapshot?.lastIncludedTerm ?? 0 };
  const entries = entriesAfter(base, initial.entries);
  const log = new RaftLog(base, entries);
  const memberships = new MembershipHistory({
    index: base.index,
    membership: snapshot?.membership ?? initial.membership,
  });
  for (const entry of entries) noteMembership(memberships, entry);
  const lastApplied = Math.max(initial.lastApplied ?? 0, base.index);
  // The commit index is written without a sync, so a persistent state machine can be ahead of it after a crash.
  const commitIndex = Math.max(hardState?.commitIndex ?? 0, lastApplied);
  assert(commitIndex <= log.lastIndex, "the commit index lies within the durable log");
  const currentTerm = hardState?.currentTerm ?? 0;
  assert(currentTerm >= log.lastTerm, "the durable term is at least that of the last entry");
  const isRestart = hardState !== undefined;
  // RaftNode replaces Infinity with the time of the first event. Below, -Infinity means "never".
  const startedAt = now ?? Number.POSITIVE_INFINITY;
  const raft: Raft = {
    config,
    logger,
    archive: undefined,
    lastWarning: undefined,
    // A numeric seed is mixed with the id, because nodes with equal timeouts would split the vote forever. A string
    // seed is used unchanged, because recorded runs depend on it.
    prng: new Prng(typeof seed === "number" ? `${seed}/${config.id}` : seed),
    now: now ?? Number.NEGATIVE_INFINITY,
    node: {
      id: config.id,
      role: "follower",
      electionElapsedTicks: 0,
      randomizedElectionTimeoutTicks: 0,
      // A restarted node may have extended a leader's lease just before it crashed, so it must not vote immediately.
      lastLeaderContactAt: isRestart ? startedAt : Number.NEGATIVE_INFINITY,
      // For `unanimousStartTicks` from this time on, an election needs the pre-vote of every voter.
      leaderlessStartAt: config.unanimousStartTicks ? startedAt : Number.NEGATIVE_INFINITY,
      isReluctant: false,
      hasForked: false,
    },
    voting: {
      currentTerm,
      votedFor: hardState?.votedFor,
      leader: undefined,
      votesReceived: new Map(),
      heldPreVote: undefined,
      electionStart: "pre-vote",
      durableTerm: currentTerm,
      knownCommit: undefined,
    },
    stateMachine: {
      log,
      commitIndex,
      handedToApply: lastApplied,
      lastApplied,
      memberships,
      snapshot,
      snapshotToPersist: undefined,
      replaced: undefined,
      incoming: undefined,
    },
    leader: undefined,
    outbox: {
      messages: [],
      messagesAfterPersist: [],
      readStates: [],
      handedHardState: { currentTerm, votedFor: hardState?.votedFor, commitIndex: hardState?.commitIndex ?? 0 },
      handedRole: "follower",
      handedLeader: undefined,
    },
    forwardedReads: {
      runId: deriveRunId([seed, now, currentTerm, log.lastIndex, commitIndex]),
      count: 0,
      contexts: new Map(),
    },
  };
  resetElectionTimer(raft);
  return raft;
}

/**
 * Returns the stored entries that follow the snapshot at `base`. After a crash, the disk may still hold entries that
 * the snapshot covers, or a conflicting log that the snapshot replaced entirely (§7).
 */
function entriesAfter(base: { index: LogIndex; term: Term }, stored: readonly Entry[] = []): readonly Entry[] {
  const isReplaced = stored.some(({ index, term }) => index === base.index && term !== base.term);
  return isReplaced ? [] : stored.filter(({ index }) => index > base.index);
}

/** Hashes the startup state into an id for this run. Even with the same seed, a restart has another time or log. */
function deriveRunId(facts: readonly (number | string | undefined)[]): string {
  return new Prng(facts.join("/")).uint32().toString(36);
}

/** Starts a new randomized election timeout (§5.2). */
export function resetElectionTimer(raft: Raft): void {
  const { electionTimeoutTicks } = raft.config;
  raft.node.electionElapsedTicks = 0;
  raft.node.randomizedElectionTimeoutTicks = raft.prng.integer({
    from: electionTimeoutTicks,
    to: 2 * electionTimeoutTicks - 1,
  });
}

/** Appends entries to the log. A membership among them is in use immediately (§6). */
export function appendToLog(raft: Raft, entries: readonly Entry[]): void {
  raft.stateMachine.log.append(entries);
  for (const entry of entries) noteMembership(raft.stateMachine.memberships, entry);
}

/**
 * Whether this node may campaign: it must be a voter, and have no pending snapshot. A removed voter may campaign until
 * it knows that its removal is committed, although its own vote doesn't count (dissertation §4.2.2). Otherwise there
 * might never be a leader, because the others may need its vote and have logs that are too short to get it.
 */
export function isPromotable({ node, stateMachine }: Raft): boolean {
  const { memberships, commitIndex, snapshotToPersist } = stateMachine;
  if (snapshotToPersist !== undefined) return false;
  return isVoter(memberships.current, node.id) || isVoter(memberships.at(commitIndex), node.id);
}

/** Queues a message that doesn't depend on unpersisted state, so it may be sent before the next write completes. */
export function send(raft: Raft, message: Message): void {
  raft.outbox.messages.push(message);
}

/** Queues a message that may be sent only after all earlier state changes are durable. */
export function sendAfterPersist(raft: Raft, message: Message): void {
  raft.outbox.messagesAfterPersist.push(message);
}

function noteMembership(memberships: MembershipHistory, entry: Entry): void {
  if (entry.type === "membership") memberships.append({ index: entry.index, membership: entry.membership });
}
