// The leader's side of leases: responds to keep-alives, and revokes the leases that have expired.
//
// Problem: all members must delete the keys of a lease at the same place in the log, but their clocks differ. And an
// entry per keep-alive would overload the log.
//
// Idea: only the leader measures time. A keep-alive moves a deadline in its memory. When the deadline passes, the
// leader appends a revocation, which all members apply. A new leader gives each lease its TTL again, plus an election
// timeout. So a lease may expire late, but never early.
//
// Member 1 leads, and a client holds a lease with a TTL of 10 s:
//
//   at  6 s   the client renews it at member 2, which asks member 1: it expires at 16 s
//   at  8 s   member 1 crashes
//   at  9 s   member 3 leads, and the election timeout is 1 s: it expires at 9 + 10 + 1 = 20 s
//   at 20 s   member 3 appends the revocation
//
// Every leader change would extend a one-day lease by up to another day. To prevent that, the leader regularly appends
// the remaining TTL of long leases to the log (a checkpoint).
//
// All of this applies to "ordinary" leases. A "key lease", which a put with a TTL creates, has a replicated deadline
// instead (`deadlineMs`, see key-expiry.ts). Its first renewal converts it to an ordinary lease.

import type { LogIndex, NodeId, RaftNode, Term } from "../../../raft/index.ts";
import type { Lease, LeaseCheckpoint, LeaseId, LeaseTtl, Store } from "../../mvcc/index.ts";
import type { MemberCommand, MemberCommandResult } from "../commands/member-command.ts";
import type { ReplicaObserver } from "../observer.ts";
import type { LeaseAnswer, LeaseRequest } from "../peer-message.ts";
import type { ClusterClock } from "./cluster-clock.ts";
import { type KnownExpiry, LeaseClock } from "./lease-clock.ts";
import { reusedIds } from "./reused-ids.ts";

/** The maximum number of leases that one tick considers for a checkpoint. */
const CHECKPOINTS_MAX = 500;
/** The maximum number of queued requests. Beyond it the oldest are dropped, and their senders retry. */
const REQUESTS_MAX = 100_000;
/** Clients, ours and etcd's, renew a lease when this share of its TTL has passed. */
const RENEWAL_SHARE = 1 / 3;

/** The follower that sent a request. The leader's own requests have none. */
export interface Requester {
  readonly node: NodeId;
  readonly incarnation: number;
}

interface QueuedRequest {
  readonly requester: Requester | undefined;
  readonly request: LeaseRequest;
  /** The request is answered once this index is applied, because the client may have seen entries up to there. */
  readonly atIndex: LogIndex;
  readonly askedAt: number;
}

export interface LeaseSettings {
  /** The maximum number of revocations in flight. */
  readonly revokesMax: number;
  readonly checkpointMs: number;
  /** Added to every lease by a new leader: the time that its election may have taken. */
  readonly graceMs: number;
  /**
   * The minimum TTL of an ordinary lease. It overrides the stored TTL of a converted key lease, which may be shorter.
   */
  readonly secondsMin: number;
  /** Caps the deadlines of leases from before a restart. It is used only when this process first becomes leader. */
  readonly knownExpiry?: KnownExpiry | undefined;
}

/** The parts of the replica that LeaderLeases acts on. */
export interface LeaseActions {
  readonly observer: Pick<ReplicaObserver, "leaseRenewed" | "revocationProposed" | "leaseExpired">;
  readonly clusterClock: Pick<ClusterClock, "state">;
  store(): Store;
  /** Appends a command to the log. Returns false if the command was rejected. */
  append(command: MemberCommand, now: number): boolean;
  answer(requester: Requester | undefined, answers: readonly LeaseAnswer[]): void;
}

/** Inactive until this replica leads and has applied every entry of earlier terms. */
export class LeaderLeases {
  private readonly node: RaftNode;
  private readonly settings: LeaseSettings;
  private readonly actions: LeaseActions;
  /** The deadlines of ordinary leases. Defined while this replica leads in `term`, from `takeOver` on. */
  private clock: LeaseClock | undefined;
  /** The term of the last `takeOver`; 0 before the first. */
  private term: Term = 0;
  private queue: QueuedRequest[] = [];
  /** When the last read-index round for lease requests began. */
  private lastProofAt = Number.NEGATIVE_INFINITY;
  /** The expired leases whose revocation has not been appended yet. */
  private expired: LeaseId[] = [];
  /** True if leases had already expired when this leader took over, until no revocation is pending any more. */
  private wereAnyOverdue = false;
  /** The expired leases whose revocation a CORRUPT alarm rejected. They are retried when an alarm is disarmed. */
  private refused: LeaseId[] = [];
  /** The indexes of the revocations that may not be applied yet. */
  private revocations: LogIndex[] = [];
  /** The time of the last event, which is used to detect a stall of this process. */
  private lastSeenAt = 0;
  private nextCheckpointAt = 0;
  /** The leases that the current round of checkpoints has yet to visit. */
  private unvisited: Iterator<Lease> | undefined;
  /**
   * The leases whose checkpoint was skipped, because unapplied entries revoke them and reuse their ids. They are
   * visited again, since the revocation may still be rejected.
   */
  private postponed: LeaseId[] = [];
  /** The renewed leases whose checkpoint is being cleared, by a new checkpoint with `remainingSeconds` 0. */
  private readonly clearing = new Set<LeaseId>();
  /** Leases with a checkpoint that is appended, but not applied yet. */
  private readonly inCheckpoint = new Set<LeaseId>();

  constructor(node: RaftNode, settings: LeaseSettings, actions: LeaseActions) {
    this.node = node;
    this.settings = settings;
    this.actions = actions;
  }

  /**
   * Starts tracking lease deadlines if this replica leads in `term`, and returns whether it does. Call it when the
   * first entry of `term` has been applied.
   */
  takeOver(term: Term, now: number): boolean {
    if (this.node.role !== "leader" || this.node.term !== term) return false;
    const isFirstTakeOver = this.term === 0;
    const knownExpiry = isFirstTakeOver ? this.settings.knownExpiry : undefined;
    this.term = term;
    this.clock = new LeaseClock(this.ordinaryLeases(), {
      now,
      graceMs: this.settings.graceMs,
      knownExpiry,
    });
    this.wereAnyOverdue = this.clock.hasDeadlineBy(now);
    this.revocations = [];
    this.lastSeenAt = now;
    this.nextCheckpointAt = now + this.settings.checkpointMs;
    return true;
  }

  /** Whether leases that had expired before this replica took over are still to be revoked. */
  get hasOverdue(): boolean {
    return this.clock !== undefined && this.wereAnyOverdue;
  }

  /** Looks up lease deadlines. Undefined unless this replica has taken over as leader. */
  get expiries(): Pick<LeaseClock, "expiryOf"> | undefined {
    if (this.clock === undefined) return undefined;
    return { expiryOf: (id) => this.expiryOf(this.actions.store().lease(id)) };
  }

  /** Updates the deadlines after a command was applied. */
  applied(command: MemberCommand, result: MemberCommandResult, now: number): void {
    if (this.clock === undefined) return;
    if ("refused" in result) {
      if (command.type === "lease-revoke" && result.refused === "corrupt") this.rememberIfExpired(command.id);
      return;
    }
    if (result.type === "lease-expire") this.actions.observer.leaseExpired?.(result.expired);
    if (command.type === "put" || command.type === "txn" || command.type === "lease-checkpoint") {
      for (const lease of this.actions.store().convertedLeases) {
        // A renewal converts a key lease through a checkpoint, and restarts its TTL. A put keeps the deadline.
        if (command.type === "lease-checkpoint")
          this.clock.grant(lease.id, now + 1000 * this.effectiveTtlSeconds(lease));
        else this.clock.grant(lease.id, this.expiryOf(lease) ?? now);
      }
      // Puts can grant leases, too. Only the ordinary ones are tracked here.
      for (const lease of this.actions.store().grantedLeases)
        if (lease.deadlineMs === undefined) this.clock.grant(lease.id, now + 1000 * this.effectiveTtlSeconds(lease));
    }
    switch (command.type) {
      case "alarm":
        if (command.action === "deactivate") {
          this.expired = this.expired.concat(this.refused);
          this.refused = [];
        }
        return;
      case "lease-grant":
        return this.clock.grant(command.id, now + 1000 * command.ttlSeconds);
      case "lease-revoke":
        return this.revoked(command.id);
      case "lease-checkpoint":
        for (const { id, remainingSeconds } of command.checkpoints) {
          // A checkpoint of 0 clears an earlier one, and is never recorded in `inCheckpoint`.
          this.clearing.delete(id);
          if (remainingSeconds > 0) this.inCheckpoint.delete(id);
        }
    }
  }

  /**
   * An expired lease has no deadline any more, so it would never be revoked again unless it is remembered. A lease that
   * does not exist has no deadline either, but must not be remembered: a client may grant its id after the alarm.
   */
  private rememberIfExpired(id: LeaseId): void {
    const lease = this.actions.store().lease(id);
    if (lease !== undefined && this.expiryOf(lease) === undefined) this.refused.push(id);
  }

  /** Returns a lease's TTL, raised to the minimum for ordinary leases. */
  private effectiveTtlSeconds({ ttlSeconds }: Pick<Lease, "ttlSeconds">): number {
    return Math.max(ttlSeconds, this.settings.secondsMin);
  }

  private *ordinaryLeases(): Generator<Lease, void, undefined> {
    for (const lease of this.actions.store().ordinaryLeases())
      yield { ...lease, ttlSeconds: this.effectiveTtlSeconds(lease) };
  }

  private revoked(id: LeaseId): void {
    this.clock?.revoked(id);
    this.postponed = this.postponed.filter((other) => other !== id);
    if (this.expired.includes(id)) this.expired = this.expired.filter((other) => other !== id);
  }

  /** Queues requests for `answerRequests`, if this replica leads. */
  receive(requester: Requester | undefined, requests: readonly LeaseRequest[], now: number): void {
    if (this.node.role !== "leader") return;
    const atIndex = this.node.commitIndex;
    for (const request of requests) this.queue.push({ requester, request, atIndex, askedAt: now });
    if (this.queue.length > REQUESTS_MAX) this.queue = this.queue.slice(-REQUESTS_MAX);
  }

  /** Responds to the queued requests that are ready. Called in every event loop iteration. */
  answerRequests(now: number, appliedIndex: LogIndex): void {
    this.stopUnlessLeading();
    this.extendAfterStall(now);
    if (this.clock === undefined || this.queue.length === 0) return;
    // A newer leader could expire a lease earlier than a response from this leader promises. So the last confirmation
    // of this leader by a majority (`ledAt`) must follow the request's arrival, unless too little time has passed for
    // another election (`leadsByClock`). A failed leadership transfer disables that exception for the rest of the term.
    const confirmedAt = this.node.leadsByClock(now) ? now : this.node.ledAt;
    const queue = this.queue;
    this.queue = [];
    const clearings: LeaseCheckpoint[] = [];
    const answers = new Map<Requester | undefined, LeaseAnswer[]>();
    for (const queued of queue) {
      const isReady = queued.atIndex <= appliedIndex && queued.askedAt <= confirmedAt;
      let answer: LeaseAnswer | undefined;
      if (isReady) answer = this.answerTo(queued, { now, clearings });
      if (answer === undefined) this.keepWaiting(queued, now);
      else answersTo(answers, queued.requester).push(answer);
    }
    for (const [requester, given] of answers) this.actions.answer(requester, given);
    this.appendCheckpoints(clearings, now);
    this.proveLeadership(now);
  }

  /**
   * Starts a read-index round for requests that need proof of leadership, so that they don't wait for the next
   * heartbeat.
   */
  private proveLeadership(now: number): void {
    if (!this.queue.some(({ askedAt }) => askedAt > this.lastProofAt)) return;
    this.lastProofAt = now;
    this.node.readIndex("leases", now);
  }

  /** Revokes expired leases and checkpoints long ones. Called at each tick. */
  tick(now: number, appliedIndex: LogIndex): void {
    this.stopUnlessLeading();
    this.extendAfterStall(now);
    if (this.clock === undefined) return;
    this.revokeExpired(this.clock, { now, appliedIndex });
    if (now >= this.nextCheckpointAt && this.unvisited === undefined) {
      this.nextCheckpointAt = now + this.settings.checkpointMs;
      this.unvisited = this.actions.store().ordinaryLeases();
    }
    this.checkpoint(this.clock, { now, appliedIndex });
  }

  /**
   * Appends further revocations without waiting for the next tick, if the last batch was full or `hasOverdue` is true.
   * Call it after `answerRequests`.
   */
  continueRevoking(now: number, appliedIndex: LogIndex): void {
    const mayHaveBacklog = this.revocations.length >= this.settings.revokesMax || this.hasOverdue;
    if (this.clock === undefined || !mayHaveBacklog) return;
    const oldestInFlight = this.revocations[0];
    if (oldestInFlight === undefined || oldestInFlight <= appliedIndex)
      this.revokeExpired(this.clock, { now, appliedIndex });
  }

  /** Returns a lease's deadline on the local monotonic clock, or undefined if it does not exist or is being revoked. */
  private expiryOf(lease: Lease | undefined): number | undefined {
    if (lease === undefined) return undefined;
    if (lease.deadlineMs === undefined) return this.clock?.expiryOf(lease.id);
    // A key lease's deadline is in cluster time, which is rounded down. Adding 1 ms compensates for that.
    return lease.deadlineMs + 1 - this.actions.clusterClock.state.offsetMs;
  }

  /**
   * Discards the deadlines and queued requests if this replica has lost the leadership under which it collected them.
   */
  private stopUnlessLeading(): void {
    const hasStaleDeadlines = this.clock !== undefined && this.node.term !== this.term;
    if (this.node.role === "leader" && !hasStaleDeadlines) return;
    if (this.clock === undefined && this.queue.length === 0) return; // nothing to discard
    this.clock = undefined;
    this.queue = [];
    this.expired = [];
    this.refused = [];
    this.unvisited = undefined;
    this.postponed = [];
    this.clearing.clear();
    this.inCheckpoint.clear();
  }

  /**
   * Extends leases after a stall, such as a suspended process or machine, during which no client could renew. Each
   * client gets time for one renewal, but never more than its lease had left before the stall.
   */
  private extendAfterStall(now: number): void {
    const stalledMs = now - this.lastSeenAt;
    this.lastSeenAt = now;
    const { graceMs } = this.settings;
    if (this.clock === undefined || stalledMs <= graceMs) return;
    for (const { id, ttlSeconds } of this.ordinaryLeases()) {
      const expiresAt = this.clock.expiryOf(id);
      if (expiresAt === undefined) continue;
      const extendedUntil = Math.min(expiresAt + stalledMs, now + graceMs + 1000 * ttlSeconds * RENEWAL_SHARE);
      if (extendedUntil > expiresAt) this.clock.renew(id, extendedUntil);
    }
  }

  /**
   * Returns the response to a request, or undefined if the request must wait. If it must wait for a log entry that
   * clears the lease's checkpoint, the lease is added to `clearings`, and the caller appends that entry.
   */
  private answerTo(
    { request, askedAt }: QueuedRequest,
    { now, clearings }: { now: number; clearings: LeaseCheckpoint[] },
  ): LeaseAnswer | undefined {
    const store = this.actions.store();
    // A key lease that the running command has converted has no deadline until `applied` adds it to `clock`.
    const isBeingConverted = store.phase === "applying" && store.convertedLeases.some(({ id }) => id === request.lease);
    if (isBeingConverted) return undefined;

    const lease = store.lease(request.lease);
    const expiresAt = this.expiryOf(lease) ?? 0; // a lease that is missing or being revoked counts as long expired
    // A put may still extend an overdue key lease, so a key lease is alive until a log entry expires it.
    const isKeyLease = lease?.deadlineMs !== undefined;
    const isAlive = lease !== undefined && (isKeyLease || expiresAt > now);
    const isRenewal = isAlive && request.action === "keep-alive";

    if (isRenewal) {
      if (this.inCheckpoint.has(lease.id)) return undefined; // that checkpoint must be applied, and then cleared
      if (expiresAt <= now) return undefined; // a renewal must not revive an overdue key
      // The next leader would start from a checkpoint or a key lease's deadline, and grant less time than is promised
      // here. So first replicate a checkpoint of 0, which removes either.
      const hasReplicatedExpiry = isKeyLease || lease.remainingSeconds > 0;
      if (hasReplicatedExpiry) {
        if (!this.clearing.has(lease.id)) clearings.push({ id: lease.id, remainingSeconds: 0 });
        this.clearing.add(lease.id);
        return undefined;
      }
    } else {
      // Wait until a majority has confirmed this leader after the request arrived. Suppose members 2 and 3 wrongly
      // conclude that member 1 has died, and elect 2 at once. A renewal by 1 is still safe, because 2 gives every lease
      // more time than that. But "lease not found" may be wrong: 2 may have granted the lease since.
      if (askedAt > this.node.ledAt) return undefined;
      if (!isAlive) return { id: request.id, time: undefined }; // "lease not found"
    }
    return { id: request.id, time: this.serve(lease, { action: request.action, expiresAt, now }) };
  }

  /**
   * Requeues a request. A long command may delay the response, so a renewal that arrived in time keeps its lease alive
   * meanwhile.
   */
  private keepWaiting(queued: QueuedRequest, now: number): void {
    this.queue.push(queued);
    const { action, lease: id } = queued.request;
    if (action !== "keep-alive") return;
    const expiresAt = this.clock?.expiryOf(id);
    if (expiresAt === undefined || expiresAt <= now) return;
    // A lease that is no longer in the store gets the minimum TTL.
    const lease = this.actions.store().lease(id) ?? { ttlSeconds: 0 };
    const keptUntil = now + 1000 * this.effectiveTtlSeconds(lease);
    if (keptUntil > expiresAt) this.clock?.renew(id, keptUntil);
  }

  /** Renews the lease if the action is a keep-alive, and returns the TTL to report. */
  private serve(
    lease: Lease,
    { action, expiresAt, now }: { action: LeaseRequest["action"]; expiresAt: number; now: number },
  ): LeaseTtl {
    const { id } = lease;
    // The minimum TTL does not apply to a key lease.
    const ttlSeconds = lease.deadlineMs === undefined ? this.effectiveTtlSeconds(lease) : lease.ttlSeconds;
    if (action === "time-to-live") {
      return { id, grantedSeconds: ttlSeconds, remainingSeconds: Math.floor(Math.max(0, expiresAt - now) / 1000) };
    }
    this.clock?.renew(id, Math.max(expiresAt, now + 1000 * ttlSeconds));
    this.actions.observer.leaseRenewed?.(id);
    return { id, grantedSeconds: ttlSeconds, remainingSeconds: ttlSeconds };
  }

  private revokeExpired(clock: LeaseClock, { now, appliedIndex }: { now: number; appliedIndex: LogIndex }): void {
    this.revocations = this.revocations.filter((index) => index > appliedIndex);
    const freeSlots = this.settings.revokesMax - this.revocations.length;
    const newlyExpired = clock.takeExpired(now, Math.max(0, freeSlots - this.expired.length));
    this.expired.push(...newlyExpired);
    if (this.expired.length === 0) {
      if (this.revocations.length === 0) this.wereAnyOverdue = false;
      return;
    }
    const reused = reusedIds(this.node, appliedIndex);
    // A lease whose id is about to be reused must not be revoked again. It moves to the end of the queue instead of
    // being dropped, because the revocation that is already in the log may still be rejected.
    this.expired.sort((one, other) => Number(reused.has(one)) - Number(reused.has(other)));
    for (const id of this.expired.slice(0, freeSlots)) {
      if (reused.has(id)) return; // after the sort, only reused ids follow
      if (!this.actions.append({ type: "lease-revoke", id, by: "cluster" }, now)) return;
      this.expired.shift();
      this.revocations.push(this.node.lastIndex);
      this.actions.observer.revocationProposed?.(id);
      this.actions.observer.leaseExpired?.(1);
    }
  }

  /** Appends checkpoints for the next batch of leases, if a round of checkpoints is in progress. */
  private checkpoint(clock: LeaseClock, { now, appliedIndex }: { now: number; appliedIndex: LogIndex }): void {
    const due = new Set<Lease>();
    for (const id of this.postponed) {
      const lease = this.actions.store().lease(id);
      if (lease !== undefined) due.add(lease);
    }
    this.postponed = [];
    while (due.size < CHECKPOINTS_MAX && this.unvisited !== undefined) {
      const next = this.unvisited.next();
      if (next.done === true) this.unvisited = undefined;
      else due.add(next.value);
    }
    if (due.size === 0) return;
    const reused = reusedIds(this.node, appliedIndex);
    // Each checkpoint records at least 1 s, because 0 means "no checkpoint", which would restore the full TTL.
    const checkpoints: LeaseCheckpoint[] = [];
    for (const { id, ttlSeconds } of due) {
      const expiresAt = clock.expiryOf(id);
      // Skip a lease that is being revoked, and one whose whole TTL fits into one checkpoint interval.
      if (expiresAt === undefined || ttlSeconds * 1000 <= this.settings.checkpointMs) continue;
      if (reused.has(id)) this.postponed.push(id);
      else checkpoints.push({ id, remainingSeconds: Math.max(1, Math.ceil((expiresAt - now) / 1000)) });
    }
    this.appendCheckpoints(checkpoints, now);
  }

  private appendCheckpoints(checkpoints: readonly LeaseCheckpoint[], now: number): void {
    if (checkpoints.length === 0) return;
    // If Raft rejects the entry because too much is pending, the renewals that depend on it retry.
    if (!this.actions.append({ type: "lease-checkpoint", checkpoints }, now)) {
      this.clearing.clear();
      return;
    }
    for (const { id, remainingSeconds } of checkpoints) if (remainingSeconds > 0) this.inCheckpoint.add(id);
  }
}

/** Returns the list of responses for `requester`, and creates it if necessary. */
function answersTo(
  answers: Map<Requester | undefined, LeaseAnswer[]>,
  requester: Requester | undefined,
): LeaseAnswer[] {
  const present = answers.get(requester) ?? [];
  answers.set(requester, present);
  return present;
}
