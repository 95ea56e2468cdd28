// The Raft invariant checker. It checks the rules of elections, logs and configurations after every event of a node,
// and counts coverage. It is independent of what the entries mean and of what drives the nodes.

import type { Batch, Recovered } from "../../../db/wal/index.ts";
import {
  type Entry,
  isJoint,
  type LogIndex,
  type Membership,
  type Message,
  type Ready,
  type Snapshot,
} from "../../../raft/index.ts";
import type { CoverageCounter } from "../coverage.ts";
import * as elections from "./election-rules.ts";
import { committedHash, type GroundTruth, keyOf, newGroundTruth, replicaOf, violated } from "./ground-truth.ts";
import type { LogImage } from "./log-image.ts";
import * as logs from "./log-rules.ts";
import * as memberships from "./membership-rules.ts";
import * as snapshots from "./snapshot-rules.ts";
import type { NodeInput, ObservedNode, WatchedReplica } from "./watched-replica.ts";

/** Receives the events of nodes after they have been checked. */
export interface RaftInvariantsListener {
  leaderChanged(): void;
  /** An entry was committed for the first time. */
  committed(entry: Entry): void;
  /** Called when a process has started. `replica.previous` is the previous process. */
  started(replica: WatchedReplica): void;
  /** A node has handled an input. `running.seen` still has its previous state. */
  observed(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void;
  handedOut(replica: WatchedReplica, running: ObservedNode, ready: Ready): void;
  persisted(replica: WatchedReplica, batches: readonly Batch[]): void;
  compacted(replica: WatchedReplica, snapshot: Snapshot): void;
  /** Called periodically to run the checks that are too expensive for every event. */
  sweepIsDue(): void;
}

/** Events between two sweeps over the whole cluster. */
const SWEEP_EVERY = 4096;

export class RaftInvariants {
  readonly truth: GroundTruth;
  /** Set once, when the machines exist. */
  replicas: readonly WatchedReplica[] = [];
  readonly #coverage: CoverageCounter;
  readonly #listener: RaftInvariantsListener;
  /** The terms whose election was triggered by a leadership transfer. */
  readonly #transferTerms = new Set<number>();
  /** The latest input, if it was a message. */
  #lastMessage: Message | undefined;
  #handled = 0;

  constructor(options: {
    nodes: readonly string[];
    membership: Membership;
    coverage: CoverageCounter;
    listener: RaftInvariantsListener;
  }) {
    this.truth = newGroundTruth(options.nodes, options.membership);
    this.#coverage = options.coverage;
    this.#listener = options.listener;
  }

  /** The number of a replica. An unknown id gets the next one. */
  numberOf(id: string): number {
    const { numbers } = this.truth;
    const number = numbers.get(id) ?? numbers.size;
    numbers.set(id, number);
    return number;
  }

  /** Forgets the hard state and votes of a learner whose disk was replaced. They never counted towards a quorum. */
  forget(number: number): void {
    const { hardStates, votes } = this.truth;
    hardStates.delete(number);
    for (const key of votes.keys()) if (replicaOf(key) === number) votes.delete(key);
  }

  /** Returns the hash of the committed log up to `index`, which is the prefix that a snapshot at `index` covers. */
  logHashAt(index: LogIndex): number {
    return committedHash(this.truth, index);
  }

  /** Checks the log that a new process has recovered against the synced log in `durable`. */
  recovered({ id, durable }: WatchedReplica, found: LogImage): void {
    const { log, writing } = durable;
    const written = log.copy();
    for (const batch of writing) written.store(batch, this.logHashAt(batch.snapshot?.lastIncludedIndex ?? 0));
    logs.recoversWhatWasSynced(id, { found, synced: log, written });
  }

  /** Checks a database member whose store has applied the entries up to `index`. */
  storeReached(replica: WatchedReplica, index: number): void {
    logs.appliedIsDurable(this.truth, replica, index);
  }

  /** Checks the initial state of a new process's node. */
  started(replica: WatchedReplica, running: ObservedNode, { hardState, snapshot, tornBytes }: Recovered): void {
    if (hardState !== undefined) this.#coverage.note("restarts");
    if (tornBytes > 0) this.#coverage.note("torn tails cut off");
    elections.remembersAcrossRestart(this.truth, replica, running);
    elections.recoversHardState(this.truth, replica, hardState);
    if (snapshot !== undefined) snapshots.isCommittedPrefix(this.truth, replica, snapshot);
    this.#listener.started(replica);
  }

  /** Checks a node after it has handled an input. */
  handled(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void {
    const { node, seen } = running;
    running.inputsSinceHandOut++;
    elections.termsGrow(replica, running);
    logs.commitGrows(replica, running);
    if (input.type === "message") this.#checkMessage(replica, running, input.message);
    // Followers get this input too, but may still consider a voter a learner.
    if (input.type === "learner-restarted" && node.role === "leader")
      logs.forgetMatchOfLearner(this.truth, running, input.id);
    if (input.type === "propose" || input.type === "membership")
      memberships.noProposalsDuringTransfer(replica, running);
    const isLeader = node.role === "leader";
    if (isLeader && seen.role !== "leader") this.#becameLeader(replica, running);
    if (node.commitIndex > seen.commitIndex) {
      if (isLeader || (seen.role === "leader" && node.term === seen.term)) this.#leaderCommits(replica, running);
      memberships.removedLeaderStepsDown(replica, running);
    }
    if (node.membership !== seen.membership) this.#changedMembership(running);
    this.#lastMessage = input.type === "message" ? input.message : undefined;
    if (node.role !== seen.role || node.term !== seen.term) this.#changedRole(input, running);
    this.#listener.observed(replica, running, input);
    see(running);
    if (++this.#handled % SWEEP_EVERY === 0) this.#listener.sweepIsDue();
  }

  /** Checks a Ready before any of its effects are performed. */
  handedOut(replica: WatchedReplica, running: ObservedNode, ready: Ready): void {
    const { truth } = this;
    const { node, handed, inputsSinceHandOut: inputs } = running;
    running.inputsSinceHandOut = 0;
    const { snapshot, entries } = ready;
    logs.leaderAppendOnly(replica, running, ready);
    logs.truncatesOnlyConflicts(replica, running, { ready, inputs });
    if (entries[0] !== undefined && entries[0].index <= handed.lastIndex)
      this.#coverage.note("follower logs truncated");
    handed.store(ready, snapshot === undefined ? 0 : this.logHashAt(snapshot.lastIncludedIndex));
    const isLeader = node.role === "leader";
    if (entries.length > 0) {
      logs.logMatching(truth, replica, running, ready);
      memberships.usesLastConfiguration(replica, running);
      memberships.oneChangeAtATime(replica, running, ready);
    }
    for (const entry of entries)
      if (entry.type === "membership") truth.membershipEntries.set(keyOf(entry.index, entry.term), entry);
    if (isLeader && running.ledTerm !== node.term) logs.leaderCompleteness(truth, replica, running);
    running.ledTerm = isLeader ? node.term : undefined;
    running.handedCommit = ready.committedEntries.at(-1)?.index ?? snapshot?.lastIncludedIndex ?? running.handedCommit;
    if (snapshot !== undefined) snapshots.isCommittedPrefix(truth, replica, snapshot);
    for (const { index } of ready.committedEntries)
      logs.committedIsEqual(truth, replica.id, index, handed.hashAt(index));
    for (const message of ready.messagesAfterPersist) {
      elections.votesForUpToDateLogs(truth, replica, { message, handed, inputs });
      if (inputs === 1) elections.repeatsItsVote(replica, { running, message, request: this.#lastMessage });
    }
    if (inputs === 1)
      elections.confirmsReads(replica, running, { request: this.#lastMessage, messages: ready.messages });
    this.#listener.handedOut(replica, running, ready);
  }

  /** Records that `batches` have been synced. */
  persisted(replica: WatchedReplica, batches: readonly Batch[]): void {
    const { number, durable } = replica;
    durable.writing = [];
    for (const batch of batches) {
      const { snapshot, hardState } = batch;
      durable.log.store(batch, snapshot === undefined ? 0 : this.logHashAt(snapshot.lastIncludedIndex));
      durable.snapshot = snapshot ?? durable.snapshot;
      durable.hardState = hardState ?? durable.hardState;
    }
    if (durable.hardState !== undefined) this.truth.hardStates.set(number, durable.hardState);
    this.#listener.persisted(replica, batches);
  }

  /** Checks a message that the replica sends. */
  sent(replica: WatchedReplica, message: Message): void {
    elections.promisesAreDurable(replica, message);
    elections.oneVotePerTerm(this.truth, replica, message);
    elections.noteCandidate(this.truth, replica, message);
    if (message.type === "InstallSnapshot") this.#coverage.note("snapshot chunks sent");
    if (message.type === "RequestVote" && message.leadershipTransfer) this.#transferTerms.add(message.term);
  }

  /** Checks a durable local snapshot. `forgotTo` is the last discarded log index, or 0 if nothing was discarded. */
  compacted(replica: WatchedReplica, snapshot: Snapshot, { forgotTo }: { readonly forgotTo: LogIndex }): void {
    this.#coverage.note("snapshots taken");
    snapshots.isCommittedPrefix(this.truth, replica, snapshot);
    snapshots.coversDiscardedEntries(replica, { snapshot, forgotTo });
    this.#listener.compacted(replica, snapshot);
  }

  #checkMessage(replica: WatchedReplica, running: ObservedNode, message: Message): void {
    const { node, seen } = running;
    if (message.term < seen.term) {
      this.#coverage.note("messages of older terms received");
      elections.staleMessagesChangeNothing(this.truth, replica, { running, message });
    }
    logs.commitsOnlyVerified(replica, running, message);
    if (node.role !== "leader") return;
    if (message.type === "AppendEntriesResponse" || message.type === "InstallSnapshotResponse") {
      const follower = this.replicas[this.truth.numbers.get(message.from) ?? -1];
      logs.matchIsDurable(replica, running, follower);
      logs.matchGrows(this.truth, replica, { node, follower });
    }
  }

  #becameLeader(replica: WatchedReplica, running: ObservedNode): void {
    elections.electionSafety(this.truth, replica, running);
    elections.electedByQuorum(this.truth, replica, running);
    this.#coverage.note("elections won");
    if (this.#transferTerms.has(running.node.term)) this.#coverage.note("elections won by transfer");
    this.#listener.leaderChanged();
  }

  #leaderCommits(replica: WatchedReplica, running: ObservedNode): void {
    const { truth, replicas } = this;
    const { node, seen, handed } = running;
    logs.commitsOwnTerm(replica, running);
    const hash = handed.hashAt(node.commitIndex) ?? Number.NaN;
    logs.commitIsDurable(seen.membership, { index: node.commitIndex, hash, by: replica.id }, replicas);
    if (isJoint(seen.membership)) this.#coverage.note("commits by a joint configuration");
    for (let index = seen.commitIndex + 1; index <= node.commitIndex; index++) {
      const entry = handed.entryAt(index);
      const entryHash = handed.hashAt(index) ?? Number.NaN;
      if (entry === undefined)
        violated(
          "R10 commit is durable on a quorum",
          `${replica.id} committed entry ${index} before it appeared in a Ready`,
        );
      if (index <= truth.committed.length) logs.committedIsEqual(truth, replica.id, index, entryHash);
      else this.#firstCommit(entry, { hash: entryHash, committedIn: node.term });
    }
  }

  #firstCommit(entry: Entry, { hash, committedIn }: { hash: number; committedIn: number }): void {
    const { truth, replicas } = this;
    const { index, term } = entry;
    this.#coverage.note("entries committed");
    if (term < committedIn) this.#coverage.note("entries of earlier terms committed");
    logs.noteCommitted(truth, { index, term, hash, committedIn });
    if (entry.type === "membership") truth.memberships.push({ index, membership: entry.membership });
    this.#listener.committed(entry);
    logs.laterLeadersHave(truth, index, replicas);
  }

  #changedMembership(running: ObservedNode): void {
    const { node, seen } = running;
    memberships.configurationsOverlap(this.truth, this.replicas);
    if (node.role === "leader") logs.forgetMatches(this.truth, running, this.replicas);
    if (node.role === "leader" && isJoint(seen.membership) && !isJoint(node.membership)) {
      this.#coverage.note("joint configurations left");
    }
  }

  #changedRole(input: NodeInput, { node, seen }: ObservedNode): void {
    if (seen.role === "candidate" && node.role !== "leader" && node.role !== "candidate") {
      this.#coverage.note("candidates that failed");
    }
    if (seen.role !== "leader" || node.role === "leader") return;
    if (input.type === "tick") this.#coverage.note("leaders that stepped down by CheckQuorum");
    else if (node.term === seen.term) this.#coverage.note("leaders removed by a committed change");
  }
}

function see({ node, seen }: ObservedNode): void {
  seen.role = node.role;
  seen.term = node.term;
  seen.votedFor = node.votedFor;
  seen.leader = node.leader;
  seen.commitIndex = node.commitIndex;
  seen.lastIndex = node.lastIndex;
  seen.lastApplied = node.lastApplied;
  seen.electionElapsedTicks = node.electionElapsedTicks;
  seen.membership = node.membership;
}

const RAFT_TYPES: ReadonlySet<string> = new Set<Message["type"]>([
  "PreVote",
  "PreVoteResponse",
  "RequestVote",
  "RequestVoteResponse",
  "AppendEntries",
  "AppendEntriesResponse",
  "InstallSnapshot",
  "InstallSnapshotResponse",
  "ReadIndexRequest",
  "ReadIndexResponse",
  "TimeoutNow",
]);

/** Whether a peer message belongs to Raft, and not to the members' own protocol. */
export function isRaftMessage(message: { readonly type: string }): message is Message {
  return RAFT_TYPES.has(message.type);
}
