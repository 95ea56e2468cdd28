// Reacts to a hung or slow disk: the member resigns as leader, avoids campaigning, and makes its clients fail over to
// other members. The detection and the choice of a successor are in src/db/replica/disk/.
import { type Clock, unreachable } from "../../../base/index.ts";
import type { MemberDisk } from "../../api/index.ts";
import { type DiskFault, DiskHealth, memberIdOf, nextResignationStep, type Replica } from "../../replica/index.ts";
import type { MemberConfig } from "../config.ts";
import type { EventLog, MemberObserver } from "../ports.ts";

/**
 * The backoff after a resignation attempt, in election timeouts. It doubles while the fault keeps returning, so that
 * slowness caused by the leader's own workload cannot trigger endless elections.
 */
const BACKOFF_TIMEOUTS = { min: 10, max: 640 };

const TEXTS: Readonly<Record<DiskFault, string>> = {
  "log hangs": "the WAL disk is not responding",
  "log is slow": "the WAL disk is much slower than the disks of a majority of members",
  "store hangs": "the store's disk is not responding",
};

interface DiskWatchParts {
  readonly replica: Replica;
  readonly config: MemberConfig;
  readonly clock: Clock;
  readonly log: EventLog;
  readonly observer: MemberObserver;
  /** Runs an event that changes the replica, and schedules a turn of ReplicaLoop to perform the effects. */
  readonly handle: (event: (now: number) => void) => void;
}

export class DiskWatch implements MemberDisk {
  private readonly parts: DiskWatchParts;
  private readonly health: DiskHealth;
  private fault: DiskFault | undefined;
  /** The member has given up leadership because of the current fault. */
  private hasResigned = false;
  /** The resignation in progress. `tried` lists the nodes to which a leadership transfer was already attempted. */
  private attempt: { readonly fault: DiskFault; readonly tried: readonly string[] } | undefined;
  private backoff = { ms: 0, until: Number.NEGATIVE_INFINITY };
  private nextStepAt = Number.NEGATIVE_INFINITY;
  /** The number of `suspendDuring` calls in progress. */
  private suspensions = 0;

  constructor(parts: DiskWatchParts) {
    this.parts = parts;
    this.health = new DiskHealth(parts.config);
  }

  /**
   * The disk problem for which clients should use another member, if any. A hung log always counts. Other faults count
   * only if they made this member resign, because a follower's disk may always have been slower than the others.
   */
  get trouble(): MemberDisk["trouble"] {
    const { fault } = this;
    if (fault === undefined) return undefined;
    if (fault === "log hangs") return { reason: TEXTS[fault], isHung: true };
    if (!this.hasResigned || this.parts.replica.role === "leader") return undefined;
    return { reason: TEXTS[fault], isHung: false };
  }

  /** Suspends the monitoring of the store during `work` that deliberately delays commits, such as a defragmentation. */
  async suspendDuring(work: Promise<void>): Promise<void> {
    this.suspensions++;
    await work.finally(() => this.suspensions--);
  }

  /** Checks the disk, and advances the resignation of a faulty leader. Call this after each turn of ReplicaLoop. */
  observe(): void {
    const { replica, clock, config, handle } = this.parts;
    const now = clock.now();
    const monitoredStore = this.suspensions > 0 ? undefined : replica.watchable.store;
    const fault = this.health.observe(replica, monitoredStore, now);
    if (fault !== this.fault) this.changeTo(fault);
    if (replica.role !== "leader") {
      if (this.attempt !== undefined) this.resigned(this.attempt.fault, now);
    } else if (fault !== undefined && now >= this.nextStepAt) {
      // Each step causes another turn, which calls this method again. The delay prevents a busy loop.
      this.nextStepAt = now + config.heartbeatIntervalMs / 2;
      clock.nextTurn(() => handle((at) => this.step(at)));
    }
  }

  private changeTo(fault: DiskFault | undefined): void {
    const { replica, log } = this.parts;
    const before = this.fault;
    this.fault = fault;
    // A reluctant node waits longer before it campaigns, so that a healthy member wins the election.
    replica.setReluctant(fault !== undefined);
    if (fault === undefined) {
      this.hasResigned = false;
      this.attempt = undefined;
      log.info("disk latency is back to normal");
    } else if (before === undefined) log.warn(`${TEXTS[fault]}; this member avoids leadership. Check the disk`);
  }

  private step(now: number): void {
    const { replica, log } = this.parts;
    const { fault } = this;
    if (fault === undefined || replica.role !== "leader") return;
    const tried = this.attempt?.tried ?? []; // `attempt` is set by the first transfer
    const step = nextResignationStep({
      fault,
      status: replica.raftStatus(),
      tried,
      isResting: now < this.backoff.until,
    });
    switch (step.type) {
      case "stay":
        return;
      case "transfer":
        this.attempt = { fault, tried: [...tried, step.to] };
        replica.transferLeadership(memberIdOf(step.to), now);
        return;
      case "step-down":
        return replica.stepDown(now);
      case "give-up":
        log.warn({ tried }, `${TEXTS[fault]}, but no other member takes over; this one keeps leading`);
        return this.endAttempt(now);
      default:
        return unreachable(step);
    }
  }

  private resigned(fault: DiskFault, now: number): void {
    this.hasResigned = true;
    this.endAttempt(now);
    this.parts.log.warn(`gave up leadership: ${TEXTS[fault]}`);
    this.parts.observer.repaired?.("leader-disk");
  }

  private endAttempt(now: number): void {
    const { electionTimeoutMs } = this.parts.config;
    const minMs = BACKOFF_TIMEOUTS.min * electionTimeoutMs;
    const maxMs = BACKOFF_TIMEOUTS.max * electionTimeoutMs;
    // The backoff starts over if the previous one ended more than `maxMs` ago, or if there was none.
    const isRecurring = now - this.backoff.until <= maxMs;
    const ms = isRecurring ? Math.min(maxMs, 2 * this.backoff.ms) : minMs;
    this.backoff = { ms, until: now + ms };
    this.attempt = undefined;
  }
}
