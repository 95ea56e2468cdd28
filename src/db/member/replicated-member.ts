// The member that the API's services use: requests become events of the replica, outcomes become answers with etcd's
// texts.

import { assert, type Clock, type Timer } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { authError, isAuthRefusal, type Member, type MemberStatus } from "../api/index.ts";
import type { Attributed, AuthCommand, AuthReader } from "../auth/index.ts";
import { UNKNOWN_MEMBER } from "../join/index.ts";
import type { Command, CommandResult, LeaseId, LeaseTtl, Refused, WatchableReader } from "../mvcc/index.ts";
import {
  type ClusterCommand,
  type Effects,
  type LeaseOutcome,
  type MemberCommand,
  type MemberCommandResult,
  memberIdOf,
  type ProposalOutcome,
  type Replica,
  type ReplicaView,
} from "../replica/index.ts";
import { fixedAvailability } from "./availability.ts";
import { ClusterRequests, type ClusterSettings } from "./cluster-requests.ts";
import type { MemberConfig } from "./config.ts";
import { backupTimeOf } from "./duties/clock-note.ts";
import type { DiskWatch } from "./duties/disk-watch.ts";
import type { FirstCatchUp } from "./duties/first-catch-up.ts";
import type { LeaseNote } from "./duties/lease-note.ts";
import {
  clusterRefusalError,
  diskFull,
  isClusterRefusal,
  noLeader,
  stopped,
  timedOut,
  tooManyRequests,
} from "./errors.ts";
import { LeaderTracker } from "./leader-tracker.ts";
import { LogReplay } from "./log-replay.ts";
import type { EngineMaintenance, PeerLinks } from "./ports.ts";
import type { ReplicaLoop } from "./replica-loop.ts";
import { nextTurn, sleep } from "./sleep.ts";
import { defragmentEngines } from "./space/defragment-engines.ts";
import { Waiters } from "./waiters.ts";

interface MemberParts {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly replica: Replica;
  readonly loop: Pick<ReplicaLoop, "handle" | "isEnded">;
  readonly clock: Clock;
  readonly engines: EngineMaintenance;
  readonly peers: PeerLinks;
  /** Undefined: the member caught up before this start. */
  readonly firstCatchUp?: Pick<FirstCatchUp, "isDone" | "awaited"> | undefined;
  /** Undefined: the member writes nothing. */
  readonly disk?: WatchedDisk;
  /** Default: the member never has an outage. */
  readonly availability?: Member["availability"];
}

type WatchedDisk = Pick<DiskWatch, "trouble" | "excuse">;

const UNUSED_DISK: WatchedDisk = { trouble: undefined, excuse: (work) => work };

interface MemberSettings
  extends ClusterSettings,
    Pick<MemberConfig, "name" | "advertiseClientUrls" | "initialClusterState"> {
  readonly quotaBytes: number;
  /** Set for a member that only serves its data. `isAlone`: no other member has a vote, so its data is complete. */
  readonly readOnly?: { readonly isAlone: boolean };
}

/** Sees the commands of a member before they are proposed. */
export interface WriteGate {
  /** Undefined: the command is proposed now. Otherwise it waits, and a rejection refuses it. */
  roomFor(command: MemberCommand): Promise<void> | undefined;
  /** The command didn't fit into the store. */
  refused(command: MemberCommand): void;
}

/** Counted for the metrics. */
interface MemberCounts {
  proposalsFailed: number;
  readIndexesFailed: number;
  slowReadIndexes: number;
  leaderChanges: number;
}

/** etcd's timeout of a request, without the time for two elections. */
const REQUEST_TIMEOUT_MS = 5000;
const SWEEP_INTERVAL_MS = 100;
const POLL_MS = 2;

/** A member on top of a replica. Its owner calls `deliver` with the effects of the loop that drives the replica. */
export class ReplicatedMember implements Member {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly watchable: WatchableReader;
  readonly leases: Member["leases"];
  readonly cluster: Member["cluster"];
  readonly alarms: Member["alarms"];
  readonly maintenance: Member["maintenance"];
  readonly counts: MemberCounts = { proposalsFailed: 0, readIndexesFailed: 0, slowReadIndexes: 0, leaderChanges: 0 };
  readonly requestTimeoutMs: number;
  readonly disk: WatchedDisk;
  readonly availability: Member["availability"];
  readonly replica: ReplicaView;
  /** Set by the member's owner, before the first request. */
  gate: WriteGate | undefined;
  leaseNote: Pick<LeaseNote, "proposing" | "touch"> | undefined;
  /** The same replica, for the events that the loop passes to it. */
  private readonly driven: Replica;
  private readonly clock: Clock;
  private readonly loop: Pick<ReplicaLoop, "handle" | "isEnded">;
  private readonly settings: MemberSettings;
  private readonly engines: EngineMaintenance;
  private readonly peers: PeerLinks;
  private readonly firstCatchUp: MemberParts["firstCatchUp"];
  private readonly replay: LogReplay;
  private readonly proposals: Waiters<MemberCommandResult>;
  private readonly reads: Waiters<void>;
  /** The batch that accepts reads, and the promise that they share. */
  private readBatch: { readonly id: number; readonly done: Promise<void> } | undefined;
  private readonly leaseRequests: Waiters<LeaseOutcome>;
  /** The activation of the alarm NOSPACE that refused writes wait for. */
  private spaceAlarm: Promise<void> | undefined;
  private readonly _leader: LeaderTracker;
  /** Runs only while requests are pending, so that an idle member sleeps. */
  private sweep: Timer | undefined;
  private compactionWaiters: { readonly revision: number; readonly resolve: () => void }[] = [];
  private readonly writeListeners = new Set<() => void>();
  private readonly usersListeners = new Set<() => void>();
  /** The revision of users and permissions that the listeners know, negative while authentication is off. */
  private usersState = 0;
  /** The applied index at the end of the last turn. */
  private deliveredIndex = 0;
  private stopped = false;

  constructor(parts: MemberParts, settings: MemberSettings) {
    this.clusterId = parts.clusterId;
    this.memberId = parts.memberId;
    this.watchable = parts.replica.watchable;
    this.replica = parts.replica;
    this.driven = parts.replica;
    this.clock = parts.clock;
    this.engines = parts.engines;
    this.peers = parts.peers;
    this.firstCatchUp = parts.firstCatchUp;
    this.disk = parts.disk ?? UNUSED_DISK;
    this.availability = parts.availability ?? fixedAvailability(undefined);
    this.loop = parts.loop;
    this.settings = settings;
    this.requestTimeoutMs = REQUEST_TIMEOUT_MS + 2 * settings.electionTimeoutMs;
    this.replay = new LogReplay(parts.replica, {
      clock: parts.clock,
      timeoutMs: this.requestTimeoutMs,
      isStopped: () => this.stopped,
    });
    this.proposals = new Waiters(this.requestTimeoutMs);
    this.reads = new Waiters(this.requestTimeoutMs);
    this.leaseRequests = new Waiters(this.requestTimeoutMs);
    this._leader = new LeaderTracker({ electionTimeoutMs: settings.electionTimeoutMs });
    this.leases = { keepAlive: (id) => this.keepAlive(id), timeToLive: (id) => this.timeToLive(id) };
    this.cluster = new ClusterRequests((command) => this.administer(command), {
      ...parts,
      settings,
      leader: this._leader,
    });
    this.alarms = {
      list: () =>
        settings.readOnly === undefined
          ? this.replica.alarms()
          : [...this.replica.alarms(), { memberId: parts.memberId, type: "nospace" }],
      activate: async (alarm, by) => void (await this.execute({ type: "alarm", action: "activate", alarm, by })),
      deactivate: async (alarm, by) => void (await this.execute({ type: "alarm", action: "deactivate", alarm, by })),
    };
    this.maintenance = {
      defragment: () => this.defragment(),
      snapshot: () => {
        assert(this.watchable.store.phase === "settled", "a backup waits until the store is settled");
        return this.driven.backup(this.clusterId, backupTimeOf(this.driven.clockState, this.clock));
      },
    };
  }

  get leader(): bigint {
    const { leader } = this._leader;
    return leader === 0n && this.settings.readOnly?.isAlone === true ? this.memberId : leader;
  }

  get raftTerm(): number {
    return this.replica.term;
  }

  get auth(): AuthReader {
    return this.driven.auth;
  }

  get isLearner(): boolean {
    return this.replica.isLearner;
  }

  get clusterVersion(): number {
    return this.replica.clusterVersion;
  }

  get isCatchingUp(): boolean {
    return !this.replay.isDone || this.firstCatchUp?.isDone === false;
  }

  async awaitCatchUp(): Promise<void> {
    await this.replay.awaited;
    await this.firstCatchUp?.awaited;
  }

  /** Whether the cluster has yet to learn this member's name and client URLs. A read-only member never sends them. */
  get isPublishing(): boolean {
    const { name, advertiseClientUrls, readOnly } = this.settings;
    if (readOnly !== undefined) return false;
    const own = this.cluster.members().find(({ id }) => id === this.memberId);
    return own?.name !== name || own.clientUrls.join() !== advertiseClientUrls.join();
  }

  /** Whether a CORRUPT alarm makes this member unready. Under `auto`, one that names only others doesn't. */
  get isSuspect(): boolean {
    const alarms = this.replica.alarms().filter(({ type }) => type === "corrupt");
    const named = alarms.filter(({ memberId }) => memberId !== UNKNOWN_MEMBER);
    if (this.settings.initialClusterState !== "auto" || named.length === 0) return alarms.length > 0;
    return named.some(({ memberId }) => memberId === this.memberId);
  }

  /** See PeerLinks.conflict. */
  async conflict(): Promise<string | undefined> {
    return await this.peers.conflict?.();
  }

  status(): MemberStatus {
    const { bytesOnDisk: dbSize, bytesInUse: dbSizeInUse } = this.engines.sizes();
    const { commitIndex: raftIndex, appliedIndex: raftAppliedIndex } = this.replica;
    const { quotaBytes } = this.settings;
    return {
      raftIndex,
      raftAppliedIndex,
      dbSize,
      dbSizeInUse,
      quotaBytes: Number.isFinite(quotaBytes) ? quotaBytes : 0,
    };
  }

  /**
   * Proposes a command, and waits for its outcome. Rejects with RpcError if the cluster refuses it, or if the outcome
   * is unknown.
   */
  execute(command: Command & Attributed): Promise<CommandResult | Refused>;
  execute(command: MemberCommand): Promise<MemberCommandResult>;
  execute(command: MemberCommand): Promise<MemberCommandResult> {
    return this.gate?.roomFor(command)?.then(() => this.propose(command)) ?? this.propose(command);
  }

  private propose(command: MemberCommand): Promise<MemberCommandResult> {
    if (this.stopped) return Promise.reject(stopped());
    const proposed = this.loop.handle((now) => {
      this.leaseNote?.proposing(command);
      return { now, answer: this.driven.propose(command, now) };
    });
    if (proposed === undefined) return Promise.reject(this.refusal());
    const { now, answer } = proposed;
    if ("id" in answer) return this.waitIn(this.proposals, answer.id, now);
    this.counts.proposalsFailed++;
    const error = clusterRefusalError(answer.refused);
    if (answer.refused !== "no-space") return Promise.reject(error);
    this.gate?.refused(command);
    return this.rejectUnderAlarm(error);
  }

  changeUsers(command: AuthCommand & Attributed): Promise<void> {
    return this.administer(command);
  }

  onUsersChange(listener: () => void): () => void {
    this.usersListeners.add(listener);
    return () => this.usersListeners.delete(listener);
  }

  linearize(): Promise<void> {
    if (this.stopped) return Promise.reject(stopped());
    const { outage } = this.availability;
    if (outage?.reason !== undefined)
      return Promise.reject(new RpcError("unavailable", `etcdserver: ${outage.reason}`));
    if (this.settings.readOnly?.isAlone === true) return Promise.resolve();
    if (!this.loop.isEnded && this.driven.isCurrent(this.clock.now())) return Promise.resolve();
    const asked = this.loop.handle((now) => ({ now, id: this.driven.readIndex(now) }));
    if (asked === undefined) return Promise.reject(stopped());
    const { now, id } = asked;
    if (id === undefined) return Promise.reject(tooManyRequests());
    if (this.readBatch?.id !== id) this.readBatch = { id, done: this.waitIn(this.reads, id, now) };
    return this.readBatch.done;
  }

  /**
   * Resolves when the store has everything on disk that is applied now. Rejects with RpcError if the member stops
   * first.
   */
  async persist(): Promise<void> {
    const { appliedIndex } = this.replica;
    await this.flush();
    while (this.watchable.store.durableAppliedIndex < appliedIndex) {
      if (this.stopped) throw stopped();
      await sleep(this.clock, POLL_MS);
    }
  }

  compacted(): Promise<void> {
    const { compaction, compactRevision: revision } = this.watchable.store;
    if (compaction === "done" || this.stopped) return Promise.resolve();
    this.loop.handle(() => this.driven.expediteCompaction());
    return new Promise((resolve) => this.compactionWaiters.push({ revision, resolve }));
  }

  /** Calls `listener` when a write to keys that this member proposed is applied. Returns a function that removes it. */
  onWrite(listener: () => void): () => void {
    this.writeListeners.add(listener);
    return () => this.writeListeners.delete(listener);
  }

  onLeaderChange(listener: (leader: bigint) => void): () => void {
    return this._leader.listen(listener);
  }

  /** Answers the requests that the effects of a turn complete. */
  deliver(effects: Effects): void {
    const { appliedIndex } = this.replica;
    assert(appliedIndex >= this.deliveredIndex, "clients never see the store go back");
    assert(effects.reads.length === 0 || this.watchable.store.phase !== "replaced", "a read has a store to read");
    this.deliveredIndex = appliedIndex;
    for (const outcome of effects.outcomes) this.settle(outcome);
    for (const { id } of effects.reads) this.reads.resolve(id, undefined);
    for (const outcome of effects.leases) this.leaseRequests.resolve(outcome.id, outcome);
    if (effects.leaderChange !== undefined) {
      const { leader } = effects.leaderChange;
      if (this._leader.changed(leader === undefined ? 0n : memberIdOf(leader), this.clock.now()))
        this.counts.leaderChanges++;
    }
    if (effects.compacted || effects.storeReplaced)
      this.releaseCompaction(this.watchable.store.finishedCompactRevision);
    if (this.writeListeners.size > 0 && effects.outcomes.some(isKeyWrite))
      for (const listener of this.writeListeners) listener();
    const { isEnabled, revision } = this.auth;
    const state = isEnabled ? revision : -revision;
    if (state === this.usersState) return;
    this.usersState = state;
    for (const listener of this.usersListeners) listener();
  }

  /** Rejects all pending and future requests. */
  stop(): void {
    this.stopped = true;
    this.sweep?.cancel();
    this.proposals.rejectAll(stopped());
    this.reads.rejectAll(stopped());
    this.leaseRequests.rejectAll(stopped());
    this.releaseCompaction(Number.POSITIVE_INFINITY);
  }

  /**
   * Executes a change of members or users. A new cluster answers reads one commit before its log names its members and
   * its version, and would refuse the change in between.
   */
  private async administer(command: (ClusterCommand | AuthCommand) & Attributed): Promise<void> {
    const deadline = this.clock.now() + this.requestTimeoutMs;
    while (!this.driven.isBootstrapped && this.leader !== 0n && !this.stopped && this.clock.now() < deadline)
      await sleep(this.clock, POLL_MS);
    await this.execute(command);
  }

  /**
   * As in etcd, a client that is told of a full store finds the alarm raised. The replica proposes the alarm too, but
   * reports no outcome. If the alarm fails, the refusal is still true.
   */
  private async rejectUnderAlarm(refusal: RpcError): Promise<never> {
    if (this.replica.alarms().some(({ type }) => type === "nospace")) throw refusal;
    this.spaceAlarm ??= this.alarms
      .activate({ memberId: this.memberId, type: "nospace" }, "cluster")
      .catch(() => undefined);
    await this.spaceAlarm;
    this.spaceAlarm = undefined;
    throw refusal;
  }

  /** Why the replica accepts no events. */
  private refusal(): RpcError {
    return this.settings.readOnly === undefined ? stopped() : diskFull();
  }

  private settle(outcome: ProposalOutcome): void {
    if (outcome.type === "applied") {
      const error = errorOf(outcome.result);
      if (error === undefined) this.proposals.resolve(outcome.id, outcome.result);
      else this.proposals.reject(outcome.id, error);
      return;
    }
    this.counts.proposalsFailed++;
    const error = outcome.type === "refused" ? clusterRefusalError(outcome.reason) : timedOut();
    this.proposals.reject(outcome.id, error);
  }

  private async keepAlive(id: LeaseId): Promise<number> {
    const outcome = await this.askLease((now) => {
      this.leaseNote?.touch(id);
      return this.driven.leaseKeepAlive(id, now);
    });
    return outcome.time?.remainingSeconds ?? 0;
  }

  private async timeToLive(id: LeaseId): Promise<LeaseTtl | undefined> {
    const { time } = await this.askLease((now) => this.driven.leaseTimeToLive(id, now));
    return time;
  }

  private askLease(ask: (now: number) => number | undefined): Promise<LeaseOutcome> {
    if (this.stopped) return Promise.reject(stopped());
    const asked = this.loop.handle((now) => ({ now, id: ask(now) }));
    if (asked === undefined) return Promise.reject(this.refusal());
    const { now, id } = asked;
    return id === undefined ? Promise.reject(tooManyRequests()) : this.waitIn(this.leaseRequests, id, now);
  }

  /**
   * After a compaction, a defragmentation is expected to free the space, even on a member that learns of the compaction
   * last.
   */
  private async defragment(): Promise<void> {
    if (this.settings.readOnly !== undefined) throw diskFull();
    if (this.replica.leader !== undefined) await this.linearize().catch(() => undefined);
    await this.compacted();
    await this.flush();
    await this.disk.excuse(defragmentEngines(this.engines, this.driven));
  }

  private async flush(): Promise<void> {
    // `flush` would do the rest of a long command, or of its commit, in one turn.
    while (this.watchable.store.phase !== "settled" && !this.stopped) await nextTurn(this.clock);
    this.loop.handle((now) => this.driven.flush(now));
  }

  private waitIn<Value>(waiters: Waiters<Value>, id: number, now: number): Promise<Value> {
    assert(!this.stopped, "a stopped member lets no request wait");
    this.sweep ??= this.clock.every(SWEEP_INTERVAL_MS, () => this.expire());
    return waiters.wait(id, now);
  }

  private expire(): void {
    const now = this.clock.now();
    this.proposals.expire(now, (id, startedAt) => {
      this.counts.proposalsFailed++;
      return this.driven.abandon(id) === "withdrawn" ? noLeader() : this.timeout(startedAt);
    });
    this.reads.expire(now, (id, startedAt) => {
      this.driven.abandonRead(id);
      this.counts.readIndexesFailed++;
      this.counts.slowReadIndexes++;
      return this.timeout(startedAt);
    });
    this.leaseRequests.expire(now, (id, startedAt) => {
      this.driven.abandonLease(id);
      return this.timeout(startedAt);
    });
    if (this.proposals.size + this.reads.size + this.leaseRequests.size > 0) return;
    this.sweep?.cancel();
    this.sweep = undefined;
  }

  /** As in etcd, guesses the cause: an election meanwhile, or no connection. */
  private timeout(startedAt: number): RpcError {
    if (this._leader.wasLostAround(startedAt)) return timedOut("leader-failure");
    const { leader } = this;
    if (leader === 0n) return timedOut();
    const asked = leader === this.memberId ? this.others() : [leader];
    const ageMs = this.clock.now() - startedAt;
    const connected = asked.filter((id) => (this.peers.activeForMs(id) ?? -1) >= ageMs);
    const needed = leader === this.memberId ? Math.floor((this.others().length + 1) / 2) : 1;
    return timedOut(connected.length < needed ? "connection-lost" : "unknown");
  }

  private others(): readonly bigint[] {
    return this.replica.voters().filter((id) => id !== this.memberId);
  }

  private releaseCompaction(finishedRevision: number): void {
    for (const { revision, resolve } of this.compactionWaiters) if (revision <= finishedRevision) resolve();
    this.compactionWaiters = this.compactionWaiters.filter(({ revision }) => revision > finishedRevision);
  }
}

function isKeyWrite(outcome: ProposalOutcome): boolean {
  if (outcome.type !== "applied" || "refused" in outcome.result) return false;
  return ["put", "increment", "delete-range", "txn"].includes(outcome.result.type);
}

/**
 * Converts a refusal of the cluster or of authentication into the error that rejects the proposal. Returns undefined
 * for all other results. That includes the datastore's refusals, which the caller receives as results.
 */
function errorOf(result: MemberCommandResult): RpcError | undefined {
  if (!("refused" in result)) return undefined;
  if (isClusterRefusal(result.refused)) return clusterRefusalError(result.refused);
  return isAuthRefusal(result.refused) ? authError(result.refused) : undefined;
}
