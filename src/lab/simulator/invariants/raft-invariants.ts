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
import { committedHash, type GroundTruth, newGroundTruth, packKey, unpackReplica, violated } from "./ground-truth.ts";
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
  /** A node has handled an input. `running.lastState` still has its previous state. */
  onInput(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void;
  onReady(replica: WatchedReplica, running: ObservedNode, ready: Ready): void;
  persisted(replica: WatchedReplica, batches: readonly Batch[]): void;
  compacted(replica: WatchedReplica, snapshot: Snapshot): void;
  /** Called periodically to run the checks that are too expensive for every event. */
  runPeriodicChecks(): void;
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
  #inputCount = 0;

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
    const { replicaNumbers } = this.truth;
    const number = replicaNumbers.get(id) ?? replicaNumbers.size;
    replicaNumbers.set(id, number);
    return number;
  }

  /** Forgets the hard state and votes of a learner whose disk was replaced. They never counted towards a quorum. */
  forget(number: number): void {
    const { hardStates, votes } = this.truth;
    hardStates.delete(number);
    for (const key of votes.keys()) if (unpackReplica(key) === number) votes.delete(key);
  }

  /** Returns the hash of the committed log up to `index`, which is the prefix that a snapshot at `index` covers. */
  logHashAt(index: LogIndex): number {
    return committedHash(this.truth, index);
  }

  /** Checks the log that a new process has recovered against the synced log in `durable`. */
  checkRecovery({ id, durable }: WatchedReplica, found: LogImage): void {
    const { log, writing } = durable;
    const written = log.copy();
    for (const batch of writing) written.store(batch, this.logHashAt(batch.snapshot?.lastIncludedIndex ?? 0));
    logs.checkRecoveredLog(id, { found, synced: log, written });
  }

  /** Checks a database member whose store has applied the entries up to `index`. */
  checkStoreApplied(replica: WatchedReplica, index: number): void {
    logs.checkAppliedDurable(this.truth, replica, index);
  }

  /** Checks the initial state of a new process's node. */
  started(replica: WatchedReplica, running: ObservedNode, { hardState, snapshot, tornBytes }: Recovered): void {
    if (hardState !== undefined) this.#coverage.increment("restarts");
    if (tornBytes > 0) this.#coverage.increment("torn tails cut off");
    elections.checkStateAfterRestart(this.truth, replica, running);
    elections.checkRecoveredHardState(this.truth, replica, hardState);
    if (snapshot !== undefined) snapshots.checkSnapshotCommitted(this.truth, replica, snapshot);
    this.#listener.started(replica);
  }

  /** Checks a node after it has handled an input. */
  handled(replica: WatchedReplica, running: ObservedNode, input: NodeInput): void {
    const { node, lastState } = running;
    running.inputsSinceReady++;
    elections.checkTermMonotonic(replica, running);
    logs.checkCommitIndex(replica, running);
    if (input.type === "message") this.#checkMessage(replica, running, input.message);
    // Followers get this input too, but may still consider a voter a learner.
    if (input.type === "learner-restarted" && node.role === "leader")
      logs.resetLearnerMatchIndex(this.truth, running, input.id);
    if (input.type === "propose" || input.type === "membership")
      memberships.checkNoProposalInTransfer(replica, running);
    const isLeader = node.role === "leader";
    if (isLeader && lastState.role !== "leader") this.#checkNewLeader(replica, running);
    if (node.commitIndex > lastState.commitIndex) {
      if (isLeader || (lastState.role === "leader" && node.term === lastState.term))
        this.#checkLeaderCommit(replica, running);
      memberships.checkRemovedLeaderStepsDown(replica, running);
    }
    if (node.membership !== lastState.membership) this.#onMembershipChange(running);
    this.#lastMessage = input.type === "message" ? input.message : undefined;
    if (node.role !== lastState.role || node.term !== lastState.term) this.#onRoleChange(input, running);
    this.#listener.onInput(replica, running, input);
    saveObservedState(running);
    if (++this.#inputCount % SWEEP_EVERY === 0) this.#listener.runPeriodicChecks();
  }

  /** Checks a Ready before any of its effects are performed. */
  checkReady(replica: WatchedReplica, running: ObservedNode, ready: Ready): void {
    const { truth } = this;
    const { node, readyLog, inputsSinceReady: inputs } = running;
    running.inputsSinceReady = 0;
    const { snapshot, entries } = ready;
    logs.checkLeaderAppendOnly(replica, running, ready);
    logs.checkTruncation(replica, running, { ready, inputs });
    if (entries[0] !== undefined && entries[0].index <= readyLog.lastIndex)
      this.#coverage.increment("follower logs truncated");
    readyLog.store(ready, snapshot === undefined ? 0 : this.logHashAt(snapshot.lastIncludedIndex));
    const isLeader = node.role === "leader";
    if (entries.length > 0) {
      logs.checkLogMatching(truth, replica, running, ready);
      memberships.checkLatestConfiguration(replica, running);
      memberships.checkOneChangeAtATime(replica, running, ready);
    }
    for (const entry of entries)
      if (entry.type === "membership") truth.membershipEntries.set(packKey(entry.index, entry.term), entry);
    if (isLeader && running.leaderTerm !== node.term) logs.checkLeaderCompleteness(truth, replica, running);
    running.leaderTerm = isLeader ? node.term : undefined;
    running.readyCommitIndex =
      ready.committedEntries.at(-1)?.index ?? snapshot?.lastIncludedIndex ?? running.readyCommitIndex;
    if (snapshot !== undefined) snapshots.checkSnapshotCommitted(truth, replica, snapshot);
    for (const { index } of ready.committedEntries)
      logs.checkCommittedEntry(truth, replica.id, index, readyLog.hashAt(index));
    for (const message of ready.messagesAfterPersist) {
      elections.checkCandidateUpToDate(truth, replica, { message, handed: readyLog, inputs });
      if (inputs === 1) elections.checkVoteIdempotent(replica, { running, message, request: this.#lastMessage });
    }
    if (inputs === 1)
      elections.checkReadConfirmation(replica, running, { request: this.#lastMessage, messages: ready.messages });
    this.#listener.onReady(replica, running, ready);
  }

  /** Records that `batches` have been synced. */
  recordPersisted(replica: WatchedReplica, batches: readonly Batch[]): void {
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
    elections.checkPersistedBeforeSend(replica, message);
    elections.checkOneVotePerTerm(this.truth, replica, message);
    elections.recordCandidateLog(this.truth, replica, message);
    if (message.type === "InstallSnapshot") this.#coverage.increment("snapshot chunks sent");
    if (message.type === "RequestVote" && message.leadershipTransfer) this.#transferTerms.add(message.term);
  }

  /** Checks a durable local snapshot. `forgotTo` is the last discarded log index, or 0 if nothing was discarded. */
  checkCompaction(replica: WatchedReplica, snapshot: Snapshot, { forgotTo }: { readonly forgotTo: LogIndex }): void {
    this.#coverage.increment("snapshots taken");
    snapshots.checkSnapshotCommitted(this.truth, replica, snapshot);
    snapshots.checkCompactionCovered(replica, { snapshot, forgotTo });
    this.#listener.compacted(replica, snapshot);
  }

  #checkMessage(replica: WatchedReplica, running: ObservedNode, message: Message): void {
    const { node, lastState } = running;
    if (message.term < lastState.term) {
      this.#coverage.increment("messages of older terms received");
      elections.checkStaleMessageIgnored(this.truth, replica, { running, message });
    }
    logs.checkFollowerCommit(replica, running, message);
    if (node.role !== "leader") return;
    if (message.type === "AppendEntriesResponse" || message.type === "InstallSnapshotResponse") {
      const follower = this.replicas[this.truth.replicaNumbers.get(message.from) ?? -1];
      logs.checkMatchIndexDurable(replica, running, follower);
      logs.checkMatchIndexMonotonic(this.truth, replica, { node, follower });
    }
  }

  #checkNewLeader(replica: WatchedReplica, running: ObservedNode): void {
    elections.checkElectionSafety(this.truth, replica, running);
    elections.checkElectedByQuorum(this.truth, replica, running);
    this.#coverage.increment("elections won");
    if (this.#transferTerms.has(running.node.term)) this.#coverage.increment("elections won by transfer");
    this.#listener.leaderChanged();
  }

  #checkLeaderCommit(replica: WatchedReplica, running: ObservedNode): void {
    const { truth, replicas } = this;
    const { node, lastState, readyLog } = running;
    logs.checkOwnTermCommit(replica, running);
    const hash = readyLog.hashAt(node.commitIndex) ?? Number.NaN;
    logs.checkCommitDurable(lastState.membership, { index: node.commitIndex, hash, by: replica.id }, replicas);
    if (isJoint(lastState.membership)) this.#coverage.increment("commits by a joint configuration");
    for (let index = lastState.commitIndex + 1; index <= node.commitIndex; index++) {
      const entry = readyLog.entryAt(index);
      const entryHash = readyLog.hashAt(index) ?? Number.NaN;
      if (entry === undefined)
        violated(
          "R10 commit is durable on a quorum",
          `${replica.id} committed entry ${index} before it appeared in a Ready`,
        );
      if (index <= truth.committed.length) logs.checkCommittedEntry(truth, replica.id, index, entryHash);
      else this.#onFirstCommit(entry, { hash: entryHash, committedIn: node.term });
    }
  }

  #onFirstCommit(entry: Entry, { hash, committedIn }: { hash: number; committedIn: number }): void {
    const { truth, replicas } = this;
    const { index, term } = entry;
    this.#coverage.increment("entries committed");
    if (term < committedIn) this.#coverage.increment("entries of earlier terms committed");
    logs.recordFirstCommit(truth, { index, term, hash, committedIn });
    if (entry.type === "membership") truth.memberships.push({ index, membership: entry.membership });
    this.#listener.committed(entry);
    logs.checkLaterLeadersHaveEntry(truth, index, replicas);
  }

  #onMembershipChange(running: ObservedNode): void {
    const { node, lastState } = running;
    memberships.checkQuorumsOverlap(this.truth, this.replicas);
    if (node.role === "leader") logs.resetNewMatchIndexes(this.truth, running, this.replicas);
    if (node.role === "leader" && isJoint(lastState.membership) && !isJoint(node.membership)) {
      this.#coverage.increment("joint configurations left");
    }
  }

  #onRoleChange(input: NodeInput, { node, lastState }: ObservedNode): void {
    if (lastState.role === "candidate" && node.role !== "leader" && node.role !== "candidate") {
      this.#coverage.increment("candidates that failed");
    }
    if (lastState.role !== "leader" || node.role === "leader") return;
    if (input.type === "tick") this.#coverage.increment("leaders that stepped down by CheckQuorum");
    else if (node.term === lastState.term) this.#coverage.increment("leaders removed by a committed change");
  }
}

function saveObservedState({ node, lastState }: ObservedNode): void {
  lastState.role = node.role;
  lastState.term = node.term;
  lastState.votedFor = node.votedFor;
  lastState.leader = node.leader;
  lastState.commitIndex = node.commitIndex;
  lastState.lastIndex = node.lastIndex;
  lastState.lastApplied = node.lastApplied;
  lastState.electionElapsedTicks = node.electionElapsedTicks;
  lastState.membership = node.membership;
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
