// Checks a leader's decisions about leases: it must propose each revocation by a deadline, and not before the lease has
// had its time. lease-rules.ts checks what the holders of leases observe.
//
// Problem: in real time there is no tight bound. A leader may be paused, its disk may be slow, and without a quorum it
// commits nothing. A bound that allows for all of that also allows a lease that lives twice as long as it should.
//
// Idea: check when the leader proposes the revocation, by its own clock and at its own ticks. Drift then doesn't
// matter, and a paused leader has no ticks. Slow disks and a lost quorum delay the commit but not the proposal, and
// rule R19 bounds the commit. The deadline of a lease is the latest of:
//
// - the time at which the leader applies the grant, plus the TTL;
// - the time at which the leader applies the first entry of its term, plus the TTL (or the remaining TTL in the last
//   checkpoint), plus an election timeout;
// - the time of the last renewal, plus the TTL.
//
// A pending renewal keeps extending the deadline until the leader can respond, which may need the disk and a quorum
// (see `#canAnswer`). A pause longer than an election timeout postpones the deadline by the length of the pause, but at
// most until an election timeout plus a third of the TTL after the pause.
//
// Example with a TTL of 4 s and an election timeout of 0.5 s, by the clock of member 2:
//
//   time     event                                                     deadline
//   10.0 s   2 is elected, but its disk is slow                        none yet
//   10.3 s   2 applies its first entry; the checkpoint says 3 s        10.3 + 3 + 0.5 = 13.8 s
//   11.0 s   a renewal arrives, and waits for the checkpoint's removal
//   11.2 s   2 can respond to the renewal                              11.2 + 4 = 15.2 s
//   14.0 s   2 is paused for 3 s                                       min(15.2 + 3, 17 + 0.5 + 4/3) = 18.2 s
//   18.0 s   2 is isolated, but leads for another election timeout     unchanged
//
// Member 2 must propose the revocation at its first tick after 18.2 s. A lease may be overdue only if the limit on
// revocations in flight is reached, or Raft rejects the proposal.
//
// The lease of a key with a TTL has its own rules (key-lease-rules.ts). If it becomes an ordinary lease, it has at most
// its TTL left, and that TTL is at least one and a half election timeouts.
//
// The earliest time for a revocation is calculated like the deadline, but without the extensions for pending renewals
// and pauses. A revocation before that time is a violation even if no holder relies on the lease at that moment.
//
// Checkpoints limit a lease's lifetime across leader changes, so they are checked too: each must be on time, and the
// remaining time that it records must lie between the earliest time and the deadline.
import { hasTtl, type Lease, type LeaseCheckpoint, type LeaseId } from "../../../db/mvcc/index.ts";
import { decodeProposal, type MemberCommand, type ReplicaLimits } from "../../../db/replica/index.ts";
import type { LogIndex, Term } from "../../../raft/index.ts";
import type { MemberIncarnation } from "../database/member.ts";
import type { ModelLog } from "../model/model-log.ts";
import { violated } from "./ground-truth.ts";

/** Allows for the rounding of clock readings. */
const ROUNDING_MS = 0.001;

interface DeadlineSettings extends Pick<ReplicaLimits, "leaseBatchSize" | "leaseCheckpointMs"> {
  readonly electionMs: number;
}

/** The expected timing of one lease, in ms of the leader's clock. */
interface TimedLease {
  readonly ttlMs: number;
  /** The leader must propose the revocation between these two times. */
  earliest: number;
  deadline: number;
  checkpointDue: number;
  /** The indexes of the last checkpoint and the last revocation that this leader has appended, or 0 if none. */
  checkpointIndex: LogIndex;
  revocationIndex: LogIndex;
  /** Whether a CORRUPT alarm made the revocation fail. The leader retries when an alarm is disarmed. */
  isBlocked?: boolean;
}

interface Renewal {
  readonly id: LeaseId;
  /** The leader's commit index when the request arrived. */
  readonly commitIndex: LogIndex;
  readonly arrivedAt: number;
}

/** The TTL of an ordinary lease. As in etcd, it is at least one and a half election timeouts. */
export function effectiveTtlSeconds(ttlSeconds: number, electionMs: number): number {
  return Math.max(ttlSeconds, Math.ceil((1.5 * electionMs) / 1000));
}

/** The deadlines of one leader in one term. */
export class LeaseDeadlines {
  readonly term: Term;
  readonly #leader: MemberIncarnation;
  readonly #log: ModelLog;
  readonly #settings: DeadlineSettings;
  readonly #leases = new Map<LeaseId, TimedLease>();
  /** The last pending renewal of each lease. */
  readonly #renewals = new Map<LeaseId, Renewal>();
  /**
   * The proposals since the last call of `checkOverdue` or `afterIteration`. Those that Raft rejected have no index.
   */
  readonly #proposals: { readonly bytes: Uint8Array; readonly index: LogIndex | undefined }[] = [];
  /** The applied index and the time at the last call of `checkOverdue` or `afterIteration`. */
  #appliedIndex: LogIndex;
  #activeAt = Number.POSITIVE_INFINITY;
  /** The revocations that this leader has appended, and when Raft last rejected one. */
  readonly #revocations: { readonly id: LeaseId; readonly index: LogIndex }[] = [];
  #refusedAt: number | undefined;
  /** The leases that this leader has found expired, by the index of their revocation. */
  readonly #expired = new Map<LogIndex, TimedLease>();

  constructor(leader: MemberIncarnation, log: ModelLog, settings: DeadlineSettings) {
    this.term = leader.node.term;
    this.#leader = leader;
    this.#log = log;
    this.#settings = settings;
    this.#appliedIndex = leader.replica.appliedIndex;
  }

  renewalArrived(id: LeaseId, now: number): void {
    this.#renewals.set(id, { id, commitIndex: this.#leader.node.commitIndex, arrivedAt: now });
  }

  /**
   * Checks that a renewal is not acknowledged while a checkpoint exists, from which the next leader would restore a
   * shorter TTL. Must be called before `afterIteration`.
   */
  renewalAnswered(id: LeaseId): void {
    if (this.#hasCheckpoint(id, this.#appliedIndex) && this.#hasCheckpoint(id, this.#leader.replica.appliedIndex))
      violated(
        "no lease ends early",
        `the leader of term ${this.term} renewed lease ${id} without clearing its checkpoint`,
      );
  }

  proposed(bytes: Uint8Array, index: LogIndex | undefined): void {
    this.#proposals.push({ bytes, index });
  }

  /** Called after each event loop iteration, in which the leader responds to renewals before it applies entries. */
  afterIteration(now: number): void {
    const appliedBefore = this.#appliedIndex;
    this.#advance(now);
    for (const [id, renewal] of this.#renewals) {
      const lease = this.#leases.get(id);
      if (lease !== undefined) lease.deadline = Math.max(lease.deadline, now + lease.ttlMs);
      if (this.#canAnswer(renewal, { appliedIndex: appliedBefore, now })) this.#renewals.delete(id);
    }
  }

  /** Records that the leader has granted a renewal. */
  renewed(id: LeaseId, now: number): void {
    this.#advance(now);
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.earliest = Math.max(lease.earliest, now + lease.ttlMs);
  }

  /** Checks that a lease whose revocation the leader has just appended exists, and has had its time. Throws RuleBroken. */
  checkExpired(id: LeaseId, now: number): void {
    this.#advance(now);
    const lease = this.#leases.get(id);
    if (lease === undefined) this.#throwEarlyRevocation(id, "does not exist");
    const leftMs = lease.earliest - now;
    if (leftMs > ROUNDING_MS) this.#throwEarlyRevocation(id, `has ${Math.ceil(leftMs)} ms left by its clock`);
    this.#expired.set(this.#leader.node.lastIndex, lease);
  }

  /** Checks that a revocation for expiry applies to the expired lease, and not to a newer lease with the same ID. */
  #checkSameLease(id: LeaseId, index: LogIndex): void {
    const expired = this.#expired.get(index);
    if (expired !== undefined && expired !== this.#leases.get(id))
      this.#throwEarlyRevocation(id, `was granted again before entry ${index}`);
  }

  #throwEarlyRevocation(id: LeaseId, problem: string): never {
    violated("no lease ends early", `the leader of term ${this.term} revokes lease ${id}, which ${problem}`);
  }

  /** Checks that no revocation and no checkpoint is overdue. Throws RuleBroken. */
  checkOverdue(now: number): void {
    this.#advance(now);
    const inFlight = this.#revocations.filter(({ index }) => index > this.#appliedIndex);
    if (inFlight.length >= this.#settings.leaseBatchSize || now === this.#refusedAt) return;
    for (const [id, { deadline, checkpointDue, isBlocked }] of this.#leases) {
      // A client's revocation may have been appended before the grant was applied.
      if (inFlight.some((revocation) => revocation.id === id) || isBlocked === true) continue;
      if (now > deadline + ROUNDING_MS) {
        violated("no lease ends late", this.#overdueMessage(`the revocation of lease ${id}`, now - deadline));
      }
      if (now > checkpointDue + ROUNDING_MS) {
        violated(
          "long leases are checkpointed",
          this.#overdueMessage(`a checkpoint of lease ${id}`, now - checkpointDue),
        );
      }
    }
  }

  #overdueMessage(what: string, ms: number): string {
    return `the leader of term ${this.term} has not proposed ${what}, which was due ${Math.ceil(ms)} ms ago by its clock`;
  }

  /**
   * Returns whether the leader can respond to a renewal. It must have applied an entry of its term and everything
   * committed before the request, the lease must have no current or pending checkpoint, and a quorum must have
   * confirmed the leadership recently.
   *
   * A "lease not found" response needs a confirmation after the request arrived. If the lease is granted in the
   * meantime, the request renews it in the next event loop iteration.
   */
  #canAnswer(
    { id, commitIndex, arrivedAt }: Renewal,
    { appliedIndex, now }: { readonly appliedIndex: LogIndex; readonly now: number },
  ): boolean {
    const { node } = this.#leader;
    const lease = this.#leases.get(id);
    const { term, state } = this.#log.at(appliedIndex);
    const isAlive = state.leases.some((granted) => granted.id === id) && lease?.revocationIndex === 0;
    if (!isAlive && node.ledAt < arrivedAt) return false;
    const requiredIndex = Math.max(commitIndex, lease?.checkpointIndex ?? 0);
    const hasCheckpoint = this.#hasCheckpoint(id, appliedIndex);
    return term === this.term && appliedIndex >= requiredIndex && !hasCheckpoint && node.leadsByClock(now);
  }

  /** A key lease's stored deadline counts as a checkpoint, because the next leader would use it too. */
  #hasCheckpoint(id: LeaseId, index: LogIndex): boolean {
    const lease = this.#log.at(index).state.leases.find((each) => each.id === id);
    return lease !== undefined && (lease.remainingSeconds > 0 || lease.deadlineMs !== undefined);
  }

  /** Processes the pauses, applied entries and proposals since the previous call. */
  #advance(now: number): void {
    this.#allowForPause(now);
    while (this.#appliedIndex < this.#leader.replica.appliedIndex) this.#onApplied(++this.#appliedIndex, now);
    for (const { bytes, index } of this.#proposals.splice(0)) {
      const command = decodeProposal(bytes);
      if (command?.type === "lease-revoke") this.#revocationProposed(command.id, { index, now });
      if (command?.type !== "lease-checkpoint") continue;
      for (const checkpoint of command.checkpoints) this.#checkpointProposed(checkpoint, { index, now });
    }
  }

  #allowForPause(now: number): void {
    const { electionMs } = this.#settings;
    const pausedMs = now - this.#activeAt;
    this.#activeAt = now;
    if (pausedMs <= electionMs) return;
    for (const lease of this.#leases.values()) {
      const moved = Math.min(lease.deadline + pausedMs, now + electionMs + lease.ttlMs / 3);
      lease.deadline = Math.max(lease.deadline, moved);
    }
  }

  #onApplied(index: LogIndex, now: number): void {
    const { term, command, result, state } = this.#log.at(index);
    if (term !== this.term) return;
    if (this.#log.at(index - 1).term !== term) this.#inheritLeases(state.leases, now);
    if (result === undefined) return;
    if ("refused" in result) {
      const lease = command?.type === "lease-revoke" ? this.#leases.get(command.id) : undefined;
      if (lease !== undefined && result.refused === "corrupt") lease.isBlocked = true;
      return;
    }
    if (command?.type === "alarm" && command.action === "deactivate") {
      for (const lease of this.#leases.values()) lease.isBlocked = false;
    }
    if (command?.type === "lease-grant") this.#trackLease(command, { leftMs: 1000 * command.ttlSeconds, now });
    if (command?.type === "lease-revoke") {
      this.#checkSameLease(command.id, index);
      this.#leases.delete(command.id);
    }
    for (const lease of state.leases) {
      if (lease.deadlineMs !== undefined || this.#leases.has(lease.id)) continue;
      const ttlMs = 1000 * this.#effectiveTtl(lease);
      const leftMsMin = mayKeepDeadline(command, lease.id, this.#log.at(index - 1).state.leases) ? 0 : ttlMs;
      this.#trackLease(lease, { leftMs: ttlMs + 1, leftMsMin, now });
    }
  }

  #inheritLeases(leases: readonly Lease[], now: number): void {
    for (const lease of leases) {
      if (lease.deadlineMs !== undefined) continue;
      const seconds = lease.remainingSeconds > 0 ? lease.remainingSeconds : this.#effectiveTtl(lease);
      this.#trackLease(lease, { leftMs: 1000 * seconds + this.#settings.electionMs, now });
    }
  }

  #effectiveTtl({ ttlSeconds }: Pick<Lease, "ttlSeconds">): number {
    return effectiveTtlSeconds(ttlSeconds, this.#settings.electionMs);
  }

  #trackLease(
    { id, ttlSeconds }: Pick<Lease, "id" | "ttlSeconds">,
    { leftMs, leftMsMin = leftMs, now }: { readonly leftMs: number; readonly leftMsMin?: number; readonly now: number },
  ): void {
    const { leaseCheckpointMs } = this.#settings;
    const ttlMs = 1000 * this.#effectiveTtl({ ttlSeconds });
    const checkpointDue = 1000 * ttlSeconds > leaseCheckpointMs ? now + leaseCheckpointMs : Number.POSITIVE_INFINITY;
    const times = { earliest: now + leftMsMin, deadline: now + leftMs };
    this.#leases.set(id, { ttlMs, ...times, checkpointDue, checkpointIndex: 0, revocationIndex: 0 });
  }

  #revocationProposed(id: LeaseId, { index, now }: Proposal): void {
    if (index === undefined) this.#refusedAt = now;
    else this.#revocations.push({ id, index });
    const lease = this.#leases.get(id);
    if (lease !== undefined && index !== undefined) lease.revocationIndex = index;
  }

  #checkpointProposed({ id, remainingSeconds }: LeaseCheckpoint, { index, now }: Proposal): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.checkpointIndex = index ?? lease.checkpointIndex;
    // 0 removes the checkpoint.
    if (remainingSeconds === 0) return;
    lease.checkpointDue = now + this.#settings.leaseCheckpointMs;
    const leftMs = lease.earliest - now;
    if (1000 * remainingSeconds < leftMs - ROUNDING_MS) {
      violated(
        "no lease ends early",
        `a checkpoint records ${remainingSeconds} s for lease ${id}, but at least ${Math.floor(leftMs)} ms remain`,
      );
    }
    const secondsMax = Math.max(1, Math.ceil((lease.deadline - now + ROUNDING_MS) / 1000));
    if (remainingSeconds <= secondsMax) return;
    violated(
      "no lease ends late",
      `a checkpoint records ${remainingSeconds} s for lease ${id}, but at most ${secondsMax} s remain`,
    );
  }
}

/**
 * Whether a lease that a command has made ordinary may be a key lease that a put has converted. Such a lease keeps its
 * deadline, whereas a new lease and a renewed key lease get their full TTL.
 */
function mayKeepDeadline(command: MemberCommand | undefined, id: LeaseId, leasesBefore: readonly Lease[]): boolean {
  if (command?.type !== "put" && command?.type !== "txn") return false;
  return hasTtl(command) || leasesBefore.some((lease) => lease.id === id);
}

interface Proposal {
  readonly index: LogIndex | undefined;
  readonly now: number;
}
