// The state of one replica and its outbox: everything that the handlers read and write. The state has four groups by
// topic: node, voting, state machine and leader. Figure 2 of the paper has three: persistent, volatile, and volatile on
// leaders.
import { assert, Prng } from "../base/index.ts";
import { type InitialState, type Logger, type NodeOptions, type RaftConfig, raftConfig } from "./config.ts";
import type { Entry, HardState, LogIndex, NodeId, Term } from "./entry.ts";
import { RaftLog } from "./log.ts";
import { isVoter } from "./membership.ts";
import { MembershipHistory } from "./membership-history.ts";
import type { Message } from "./messages.ts";
import type { ReadState } from "./ready.ts";
import type { LeaderState } from "./state/leader-state.ts";
import type { NodeState, Role } from "./state/node-state.ts";
import type { StateMachineState } from "./state/state-machine-state.ts";
import type { VotingState } from "./state/voting-state.ts";

export interface Raft {
  readonly config: RaftConfig;
  readonly logger: Logger | undefined;
  lastWarning: string | undefined;
  readonly prng: Prng;
  /**
   * The monotonic clock of the latest event, ms; never falls. -Infinity before the first, if the node was started
   * without.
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
  /** Identifies this run of the node. An answer to an earlier run says nothing about what is committed now. */
  readonly life: string;
  /** The number of reads so far. */
  count: number;
  /** The caller's context of each read, and what was committed when it began, by the context on the wire. */
  readonly contexts: Map<string, { readonly context: string; readonly commitIndex: LogIndex }>;
}

/** Output that no Ready has returned yet. */
export interface Outbox {
  messages: Message[];
  messagesAfterPersist: Message[];
  readStates: ReadState[];
  /** The state in the latest Ready. It is handed out again only after a change. */
  handedHardState: HardState;
  handedRole: Role;
  handedLeader: NodeId | undefined;
}

/**
 * Creates a follower with the given past. Throws RangeError for bad settings, AssertionError for an impossible past.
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
  // The commit index need not be synced, so a state machine that survives can be ahead of it.
  const commitIndex = Math.max(hardState?.commitIndex ?? 0, lastApplied);
  assert(commitIndex <= log.lastIndex, "the commit index lies within the durable log");
  const currentTerm = hardState?.currentTerm ?? 0;
  assert(currentTerm >= log.lastTerm, "the durable term is at least that of the last entry");
  const hasPast = hardState !== undefined;
  const raft: Raft = {
    config,
    logger,
    lastWarning: undefined,
    // Nodes with equal timeouts would split the vote forever. A string is used unchanged, because recorded runs depend
    // on it.
    prng: new Prng(typeof seed === "number" ? `${seed}/${config.id}` : seed),
    now: now ?? Number.NEGATIVE_INFINITY,
    node: {
      id: config.id,
      role: "follower",
      electionElapsedTicks: 0,
      randomizedElectionTimeoutTicks: 0,
      // A restarted node may have answered a leader just before it crashed, and must protect it.
      lastLeaderContactAt: hasPast ? (now ?? Number.POSITIVE_INFINITY) : Number.NEGATIVE_INFINITY,
      leaderlessStartAt: config.unanimousStartTicks ? (now ?? Number.POSITIVE_INFINITY) : Number.NEGATIVE_INFINITY,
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
      life: nameOfLife([seed, now, currentTerm, log.lastIndex, commitIndex]),
      count: 0,
      contexts: new Map(),
    },
  };
  resetElectionTimer(raft);
  return raft;
}

/** §7: after a crash the disk may still hold the log that the snapshot covers, or the one that it replaced. */
function entriesAfter(base: { index: LogIndex; term: Term }, stored: readonly Entry[] = []): readonly Entry[] {
  const isReplaced = stored.some(({ index, term }) => index === base.index && term !== base.term);
  return isReplaced ? [] : stored.filter(({ index }) => index > base.index);
}

/** A node that restarts with the same seed still has another clock, or another past. */
function nameOfLife(facts: readonly (number | string | undefined)[]): string {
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
 * Whether this node may campaign: only voters lead. One whose removal isn't known to be committed still may
 * (dissertation §4.2.2): if the others' logs are too short for its vote, no other node could ever win. Its own vote
 * doesn't count.
 */
export function isPromotable({ node, stateMachine }: Raft): boolean {
  const { memberships, commitIndex, snapshotToPersist } = stateMachine;
  if (snapshotToPersist !== undefined) return false;
  return isVoter(memberships.current, node.id) || isVoter(memberships.at(commitIndex), node.id);
}

/** Sends a message that promises nothing that isn't durable yet. It may leave before the next write is done. */
export function send(raft: Raft, message: Message): void {
  raft.outbox.messages.push(message);
}

/** Sends a message that may leave only when everything before it is durable. */
export function sendAfterPersist(raft: Raft, message: Message): void {
  raft.outbox.messagesAfterPersist.push(message);
}

function noteMembership(memberships: MembershipHistory, entry: Entry): void {
  if (entry.type === "membership") memberships.append({ index: entry.index, membership: entry.membership });
}
