// The model oracle: compares the responses, revisions and state of every member with a reference model that replays the
// committed log.
//
// Problem: the other rules compare members with each other, and with their own history. If all members have the same
// bug, such as a range deletion that deletes one key too many, they agree, and the run passes.
//
// Idea: the log determines every result, so a simple model, which shares no code with the store, can recompute them.
// Watch events are covered indirectly: they are compared with the ledger, and the ledger with the model.
import { decodeText } from "../../../base/index.ts";
import type { RangeRequest, StoreRangeResult } from "../../../db/mvcc/index.ts";
import { type Effects, limitsOf, type PeerMessage, type Replica, type RequestId } from "../../../db/replica/index.ts";
import type { Entry, LogIndex, Snapshot } from "../../../raft/index.ts";
import { CallChaos } from "../calls/call-chaos.ts";
import { CallRunner } from "../calls/call-runner.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import type { CallPorts, Calls, DatabaseObserver } from "../database/observer.ts";
import { ModelLog, type ReplayedEntry } from "../model/model-log.ts";
import { electionMs, type RunSettings } from "../settings.ts";
import { violated } from "./ground-truth.ts";
import { KeyLeaseRules } from "./key-lease-rules.ts";
import { LeaseDeadlines } from "./lease-deadlines.ts";
import { ALL_KEYS, type Ledger } from "./ledger.ts";
import { LogPruningRules } from "./log-pruning-rules.ts";
import { differenceOf, requireAnswer, requireState, requireStore } from "./model-difference.ts";
import { requirePermissionsKept } from "./permission-rules.ts";
import { ProposalRules } from "./proposal-rules.ts";
import type { LiveMember } from "./store-rules.ts";

/** The oracle's state for one member process. */
interface CheckState {
  /** The applied index at which its state was last compared. */
  comparedAt: LogIndex | undefined;
  /** The entry at which the auth and cluster state were last compared, and the replica's auth object at that time. */
  lastAuthCheck: { readonly entry: ReplayedEntry; readonly auth: object } | undefined;
  /** The pending lease renewals of this member's clients, mapped to their lease IDs. */
  readonly renewals: Map<RequestId, bigint>;
  /** The lease deadlines of the last term in which this process was the leader. */
  deadlines: LeaseDeadlines | undefined;
}

export class ModelOracle implements DatabaseObserver {
  readonly #log: ModelLog;
  readonly #proposals: ProposalRules;
  readonly #keyLeases: KeyLeaseRules;
  readonly #pruning = new LogPruningRules();
  #calls: CallRunner | undefined;
  readonly #electionMs: number;
  readonly #checkStates = new WeakMap<MemberIncarnation, CheckState>();
  /** The renewals that followers have forwarded, as "follower incarnation request". */
  readonly #forwardedRenewals = new Set<string>();
  /** The first revision of the ledger that is not compared yet. */
  #nextRevision = 2;

  constructor(settings: RunSettings) {
    this.#log = new ModelLog(settings.voters);
    this.#proposals = new ProposalRules(this.#log);
    this.#keyLeases = new KeyLeaseRules(this.#log, settings);
    this.#electionMs = electionMs(settings);
  }

  calls(ports: CallPorts): Calls {
    const runner = new CallRunner(this.#log, { ...ports, observer: this });
    this.#calls = runner;
    return {
      make: (member, request) => runner.make(member, request),
      chaos: (chaos) => new CallChaos(ports, chaos).actionsByRate(),
    };
  }

  committed(entry: Entry): void {
    const replayed = this.#log.append(entry);
    this.#proposals.committed(entry);
    this.#keyLeases.committed(entry.index);
    this.#calls?.committed(replayed);
  }

  recovered({ id }: SimulatedMember, replica: Replica, appliedBefore: LogIndex): void {
    requirePermissionsKept({ id, replica }, { log: this.#log, appliedBefore });
  }

  ticked(member: SimulatedMember): void {
    this.#deadlinesOf(member)?.checkOverdue(member.clock);
    this.#keyLeases.ticked(member);
  }

  received(member: SimulatedMember, message: PeerMessage): void {
    if (message.type !== "LeasesAsked") return;
    for (const { id, action, lease } of message.requests) {
      if (action !== "keep-alive") continue;
      this.#forwardedRenewals.add(`${message.from} ${message.incarnation} ${id}`);
      this.#deadlinesOf(member)?.renewalArrived(lease, member.clock);
    }
  }

  proposed(member: SimulatedMember, command: Uint8Array, index: LogIndex | undefined): void {
    this.#deadlinesOf(member)?.proposed(command, index);
    this.#keyLeases.proposed(member, command, index);
  }

  snapshotTaken(member: SimulatedMember, snapshot: Snapshot): void {
    this.#pruning.snapshotTaken(member, snapshot);
  }

  discardingLog(member: SimulatedMember, lastDiscarded: LogIndex): void {
    this.#pruning.discardingLog(member, lastDiscarded);
  }

  leaseRenewed(member: SimulatedMember, lease: bigint): void {
    this.#deadlinesOf(member)?.renewed(lease, member.clock);
  }

  revocationProposed(member: SimulatedMember, lease: bigint): void {
    this.#deadlinesOf(member)?.checkExpired(lease, member.clock);
  }

  onRenewalRequest({ running }: SimulatedMember, request: RequestId, lease: bigint): void {
    if (running !== undefined) this.#checkStateOf(running).renewals.set(request, lease);
  }

  onEffects(member: SimulatedMember, effects: Effects): void {
    const { id, running } = member;
    if (running === undefined) return;
    const live = { id, running };
    const state = this.#checkStateOf(running);
    for (const message of effects.messages) this.#proposals.checkSent(message);
    for (const outcome of effects.outcomes) this.#proposals.checkOutcome(live, outcome);
    this.#requireAuthAndCluster(live, state, effects);
    this.#requireState(live, state);
    const { renewals } = state;
    const deadlines = this.#deadlinesOf(member);
    // A member retries a renewal until it gets a response, even after becoming the leader itself.
    for (const lease of renewals.values()) deadlines?.renewalArrived(lease, member.clock);
    for (const answer of effects.leases) renewals.delete(answer.id);
    for (const message of effects.messages) {
      if (message.type !== "LeasesAnswered") continue;
      for (const lease of this.#renewedBy(message)) deadlines?.renewalAnswered(lease);
    }
    deadlines?.afterIteration(member.clock);
  }

  read({ id, running }: SimulatedMember, request: RangeRequest, found: StoreRangeResult): void {
    if (running === undefined) return;
    const { appliedIndex } = running.replica;
    const where = `${id}, read of ${decodeText(request.key)} at index ${appliedIndex}`;
    requireAnswer(where, found, this.#log.range(request, appliedIndex));
  }

  sweep(members: readonly LiveMember[], ledger: Ledger): void {
    for (; this.#nextRevision < ledger.nextRevision; this.#nextRevision++) {
      const revision = this.#nextRevision;
      const difference = differenceOf(ledger.at(revision), this.#log.eventsOf(revision), "events");
      if (difference !== undefined) violated("events match the model", `revision ${revision}: ${difference}`);
    }
    for (const { id, running } of members) {
      const { appliedIndex, watchable } = running.replica;
      const keys = watchable.store.range(ALL_KEYS);
      requireStore(`${id} at index ${appliedIndex}`, keys, this.#log.range(ALL_KEYS, appliedIndex));
    }
  }

  /** The leases whose renewal a message confirms. */
  #renewedBy({ to, incarnation, answers }: Extract<PeerMessage, { type: "LeasesAnswered" }>): readonly bigint[] {
    return answers.flatMap(({ id, time }) =>
      time && this.#forwardedRenewals.has(`${to} ${incarnation} ${id}`) ? [time.id] : [],
    );
  }

  /**
   * Compares the revision numbers and the leases whenever the applied index has changed. Comparing the keys is more
   * expensive, and is left to `sweep`.
   */
  #requireState({ id, running }: LiveMember, state: CheckState): void {
    const { appliedIndex, watchable } = running.replica;
    const { store } = watchable;
    if (state.comparedAt === appliedIndex || store.phase === "applying" || store.phase === "replaced") return;
    state.comparedAt = appliedIndex;
    requireState(`${id} at index ${appliedIndex}`, store, this.#log.at(appliedIndex).state);
  }

  /** Compares the users and the cluster state when they change, and when they were read from a store. */
  #requireAuthAndCluster({ id, running }: LiveMember, state: CheckState, effects: Effects): void {
    const { replica } = running;
    const entry = this.#log.at(replica.appliedIndex);
    const before = state.lastAuthCheck?.auth === replica.auth ? state.lastAuthCheck.entry : undefined;
    if (entry === before) return;
    state.lastAuthCheck = { entry, auth: replica.auth };
    const where = `${id} at index ${replica.appliedIndex}`;
    if (entry.access !== before?.access || entry.command?.type === "auth") {
      const { isEnabled, revision, tokenKey, users, roles } = replica.auth;
      requireStore(where, { auth: { isEnabled, revision, tokenKey, users, roles } }, { auth: entry.access });
    }
    if (entry.cluster === before?.cluster) return;
    const { version, alarms, members, removed } = entry.cluster;
    const found = {
      version: replica.clusterVersion,
      alarms: replica.alarms(),
      removed: removed.filter((each) => replica.wasRemoved(each)),
    };
    requireStore(where, found, { version, alarms, removed });
    // A joining member has an empty member list until it applies a membership change.
    const listed = replica.members();
    if (members !== undefined && listed.length > 0) requireStore(where, { members: listed }, { members });
    if (before === undefined) return;
    const isUnannounced =
      (members !== before.cluster.members && !effects.membersChanged) ||
      (alarms !== before.cluster.alarms && !effects.alarmsChanged);
    if (isUnannounced) violated("changes of members and alarms are announced", where);
  }

  /** Returns the member's lease deadlines, or undefined if it is not the leader. */
  #deadlinesOf({ running, limits }: SimulatedMember): LeaseDeadlines | undefined {
    if (running?.node.role !== "leader") return undefined;
    const state = this.#checkStateOf(running);
    if (state.deadlines?.term !== running.node.term) {
      const settings = { ...limitsOf({ limits }), electionMs: this.#electionMs };
      state.deadlines = new LeaseDeadlines(running, this.#log, settings);
    }
    return state.deadlines;
  }

  #checkStateOf(running: MemberIncarnation): CheckState {
    const known = this.#checkStates.get(running);
    if (known !== undefined) return known;
    const state: CheckState = {
      comparedAt: undefined,
      lastAuthCheck: undefined,
      renewals: new Map(),
      deadlines: undefined,
    };
    this.#checkStates.set(running, state);
    return state;
  }
}
