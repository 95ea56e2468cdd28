// A member's response to a disk that hangs or is slow: it gives up leadership, leaves elections to others, and sends
// its clients elsewhere. src/db/replica/disk/ has the decisions.
import { type Clock, unreachable } from "../../../base/index.ts";
import type { MemberDisk } from "../../api/index.ts";
import { type DiskFault, DiskHealth, memberIdOf, nextResignationStep, type Replica } from "../../replica/index.ts";
import type { MemberConfig } from "../config.ts";
import type { EventLog, MemberObserver } from "../ports.ts";

/**
 * The pause after a resignation, in election timeouts. It doubles while the fault keeps returning, so a slowness that
 * comes with leadership can't keep the cluster electing.
 */
const REST = { first: 10, last: 640 };

const TEXTS: Readonly<Record<DiskFault, string>> = {
  "log hangs": "the disk of the log hangs",
  "log is slow": "the disk of the log is much slower than those of a majority",
  "store hangs": "the disk of the store hangs",
};

interface DiskWatchParts {
  readonly replica: Replica;
  readonly config: MemberConfig;
  readonly clock: Clock;
  readonly log: EventLog;
  readonly observer: MemberObserver;
  /** See ReplicaLoop.handle. */
  readonly handle: (event: (now: number) => void) => void;
}

export class DiskWatch implements MemberDisk {
  private readonly parts: DiskWatchParts;
  private readonly health: DiskHealth;
  private fault: DiskFault | undefined;
  /** The member has given up leadership because of the current fault. */
  private hasResigned = false;
  /** The resignation in progress. */
  private attempt: { readonly fault: DiskFault; readonly tried: readonly string[] } | undefined;
  private rest = { ms: 0, until: Number.NEGATIVE_INFINITY };
  private nextStepAt = Number.NEGATIVE_INFINITY;
  private excuses = 0;

  constructor(parts: DiskWatchParts) {
    this.parts = parts;
    this.health = new DiskHealth(parts.config);
  }

  /** A slow member that never led keeps its clients: it may have been slow since its first day. */
  get trouble(): MemberDisk["trouble"] {
    const { fault } = this;
    if (fault === undefined) return undefined;
    if (fault === "log hangs") return { reason: TEXTS[fault], isHung: true };
    return this.hasResigned && this.parts.replica.role !== "leader"
      ? { reason: TEXTS[fault], isHung: false }
      : undefined;
  }

  /** Awaits work during which the store's commits wait on purpose. */
  async excuse(work: Promise<void>): Promise<void> {
    this.excuses++;
    await work.finally(() => this.excuses--);
  }

  /** Call it after each turn. */
  observe(): void {
    const { replica, clock, config, handle } = this.parts;
    const now = clock.now();
    const fault = this.health.observe(replica, this.excuses > 0 ? undefined : replica.watchable.store, now);
    if (fault !== this.fault) this.changeTo(fault);
    if (replica.role !== "leader") {
      if (this.attempt !== undefined) this.resigned(this.attempt.fault, now);
    } else if (fault !== undefined && now >= this.nextStepAt) {
      this.nextStepAt = now + config.heartbeatIntervalMs / 2; // each step causes another turn
      clock.nextTurn(() => handle((at) => this.step(at)));
    }
  }

  private changeTo(fault: DiskFault | undefined): void {
    const { replica, log } = this.parts;
    const before = this.fault;
    this.fault = fault;
    replica.setReluctant(fault !== undefined);
    if (fault === undefined) {
      this.hasResigned = false;
      this.attempt = undefined;
      log.info("the disk keeps up again");
    } else if (before === undefined) log.warn(`${TEXTS[fault]}; this member avoids leadership. Check the disk`);
  }

  private step(now: number): void {
    const { replica, log } = this.parts;
    const { fault } = this;
    if (fault === undefined || replica.role !== "leader") return;
    const tried = this.attempt?.tried ?? [];
    const step = nextResignationStep({ fault, status: replica.raftStatus(), tried, isResting: now < this.rest.until });
    switch (step.type) {
      case "stay":
        return;
      case "transfer":
        this.attempt = { fault, tried: [...tried, step.to] };
        return void replica.transferLeadership(memberIdOf(step.to), now);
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
    const [firstMs, lastMs] = [REST.first * electionTimeoutMs, REST.last * electionTimeoutMs];
    const ms = now - this.rest.until > lastMs ? firstMs : Math.min(lastMs, 2 * this.rest.ms);
    this.rest = { ms, until: now + ms };
    this.attempt = undefined;
  }
}
