// Implements `sim.chaos`. It injects two kinds of fault: timed faults, which the engine schedules at random times, and
// aimed faults, which are injected at specific points in an app's calls.
//
// An aimed fault is identified by the app, the name of the point, and how often the app has reached that point.
// Shrinking can therefore replay a subset of the faults, even though omitting the others changes all timing.
import { RpcError } from "../../client/index.ts";
import { FAULT_KINDS, type Incarnation, type RunFault, type SeedRun } from "../../lab/engine/index.ts";
import { type CallLog, callSiteOf, type InjectionPoint } from "../calls/call-log.ts";
import { durationText, OPERATOR, type Step } from "../calls/step.ts";
import type { Apps } from "../process/apps.ts";
import type { Connections } from "../process/connections.ts";
import type { AnyKind } from "./effects.ts";
import { type ChosenFault, FaultChooser } from "./fault-chooser.ts";

export const CHAOS_KINDS: readonly AnyKind[] = [...FAULT_KINDS, "loss", "delay", "outage", "lag", "compact", "stop"];

/** Faults by their identity. */
export type AimedFaults = ReadonlyMap<string, ChosenFault>;

export interface ChaosPlan {
  readonly seed: number;
  /** If set, only these aimed faults are injected. By default, they are chosen at random from the seed. */
  readonly aimed?: AimedFaults;
  /** Restricts the aimed faults to one kind. */
  readonly onlyKind?: AnyKind;
  readonly withoutTimedFaults?: boolean;
  readonly withoutCompaction?: boolean;
  /**
   * Restricts outages that would outlast the `chaos` call. With "never", none are chosen. With "idle", `chaos` waits as
   * usual, but the outage is not injected.
   */
  readonly overrun?: "never" | "idle";
}

interface ChaosOptions {
  readonly log: CallLog;
  readonly connections: Connections;
  readonly apps: Apps;
  readonly plan: ChaosPlan;
}

/** One call of `chaos`. */
interface Period {
  readonly apps: ReadonlySet<string>;
  readonly chooser: FaultChooser;
  readonly mayCompact: boolean;
  /** The test has listed the fault kinds. */
  readonly isListed: boolean;
  /** No fault begins later. */
  readonly untilMs: number;
  overrunMs: number;
}

const TICK_MS = 500;
/** A generous estimate of how long a compaction takes. */
const COMPACTION_MS = 100;

export class Chaos {
  readonly injectedFaults = new Map<string, ChosenFault>();
  /** The number of calls of `chaos`. */
  periods = 0;
  hasCompacted = false;
  /** `chaos` had to wait for an outage. */
  hasOverrun = false;
  readonly #run: SeedRun;
  readonly #log: CallLog;
  readonly #connections: Connections;
  readonly #apps: Apps;
  readonly #plan: ChaosPlan;
  readonly #activePeriods = new Set<Period>();
  readonly #visits = new Map<string, number>();
  /** An app gets no further aimed fault before this time, because that would cut its outage short. */
  readonly #exemptUntilMs = new WeakMap<Incarnation, number>();
  /** The point at which a fault is currently being injected. */
  #point: InjectionPoint | undefined;
  #operator: Incarnation | undefined;

  constructor(run: SeedRun, { log, connections, apps, plan }: ChaosOptions) {
    this.#run = run;
    this.#log = log;
    this.#connections = connections;
    this.#apps = apps;
    this.#plan = plan;
    run.faults.observer = (fault) =>
      this.#record(fault.target, processFaultText(fault, this.#point), Math.abs(fault.ms));
  }

  async runFor(ms: number, listedKinds?: readonly AnyKind[]): Promise<void> {
    const kinds = listedKinds ?? CHAOS_KINDS;
    const run = this.#run;
    const { seed, overrun, onlyKind, withoutTimedFaults, withoutCompaction } = this.#plan;
    const apps = run.processes.filter(({ kind }) => kind === "app");
    const random = run.random(`aimed/${this.periods++}`);
    const period = {
      apps: new Set(apps.map(({ name }) => name)),
      chooser: new FaultChooser(random, this.#log, {
        seed,
        kinds: kinds.filter((kind) => kind === (onlyKind ?? kind)),
        ms,
        mayOverrun: overrun !== "never",
        mayStop: (app) =>
          !this.#apps.isStopping(app) && (listedKinds !== undefined || this.#apps.shouldStopByDefault(app)),
      }),
      mayCompact: kinds.includes("compact") && !withoutCompaction,
      isListed: listedKinds !== undefined,
      untilMs: run.nowMs + ms - 1,
      overrunMs: 0,
    };
    let ticks = 0;
    const tick = (): void => {
      const app = apps[ticks++ % apps.length]?.incarnation;
      if (app === undefined || run.nowMs >= period.untilMs) return;
      this.onPoint({ app, phase: "tick" });
      this.#after(TICK_MS, tick);
    };
    this.#after(TICK_MS, tick);
    this.#activePeriods.add(period);
    await run.chaos(ms, withoutTimedFaults ? [] : FAULT_KINDS.filter((kind) => kinds.includes(kind)));
    this.#activePeriods.delete(period);
    if (period.overrunMs > 0) await run.sleep(period.overrunMs);
  }

  onPoint(point: InjectionPoint): void {
    const { app, call, rpc, phase } = point;
    const nowMs = app.now();
    const periods = [...this.#activePeriods].filter(({ apps, untilMs }) => apps.has(app.name) && nowMs < untilMs);
    if (periods.length === 0 || app.isDead || app.isPaused || nowMs < (this.#exemptUntilMs.get(app) ?? 0)) return;
    const name = `${call === undefined ? "" : callSiteOf(call)} ${rpc ?? phase}`;
    const count = (this.#visits.get(`${app.name} ${name}`) ?? 0) + 1;
    this.#visits.set(`${app.name} ${name}`, count);
    const identity = `${app.name} ${name} ${count}`;
    const { aimed } = this.#plan;
    for (const period of periods) {
      const fault = aimed
        ? aimed.get(identity)
        : period.chooser.chooseAt(point, { name, leftMs: period.untilMs - nowMs });
      if (fault === undefined || !fault.effect.appliesTo(point)) continue;
      this.injectedFaults.set(identity, fault);
      return this.#inject(fault, point, period);
    }
  }

  /** Injects the "stop" fault, which lasts until the app restarts. */
  stop(name: string, graceMs: number, { isListed = true } = {}): void {
    const app = this.#apps.findApp(name);
    const fault = this.#record(name, `gets SIGTERM, and has ${durationText(graceMs)} to exit`, graceMs);
    this.#apps.stop(app, { graceMs, isListed, onRestart: () => (fault.endMs = this.#run.nowMs) });
  }

  #inject({ effect, mayOverrun, ms: chosenMs }: ChosenFault, point: InjectionPoint, period: Period): void {
    const run = this.#run;
    const { app, call } = point;
    const leftMs = Math.floor(period.untilMs - run.nowMs);
    const ms = mayOverrun ? chosenMs : Math.min(chosenMs, leftMs);
    if (ms > leftMs) {
      period.overrunMs = Math.max(period.overrunMs, ms - leftMs);
      run.network.timeline.graceMs += ms;
      this.hasOverrun = true;
      if (this.#plan.overrun === "idle") return;
    }
    if (effect.kind === "outage") this.#exemptUntilMs.set(app, run.nowMs + ms);
    // A crash would end the outage early, and a new leader would renew the lease.
    if (effect.outlastsTtl && this.#log.ttlsMs.size > 0) run.faults.suppressUntilMs = run.nowMs + ms;
    if (call !== undefined) this.#log.sites.set(callSiteOf(call), true);
    const compactLate = (): void => {
      if (period.mayCompact && ms > COMPACTION_MS) this.#after(ms - COMPACTION_MS, () => this.#compact());
    };
    this.#point = point;
    if (effect.text !== undefined) this.#record(app.name, effect.text(requestText(point), durationText(ms)), ms);
    const stop = (): void => this.stop(app.name, ms, { isListed: period.isListed });
    effect.inject({ ...point, ms, run, connections: this.#connections, compactLate, stop, after: this.#after });
    this.#point = undefined;
  }

  #compact(): void {
    this.hasCompacted = true;
    this.#operator ??= this.#run.spawn({ name: OPERATOR, kind: "test" }).incarnation;
    this.#operator.deliver(async () => {
      const client = this.#run.client({ requestTimeoutMs: COMPACTION_MS });
      try {
        const { header } = await client.get("any", { countOnly: true });
        await client.compact(header.revision);
        this.#record(OPERATOR, "compacts the history", 0);
      } catch (error) {
        // An RpcError means that another fault interfered, or that there was nothing to compact.
        if (!(error instanceof RpcError)) throw error;
      } finally {
        client.close();
      }
    });
  }

  #record(process: string, text: string, ms: number): Step {
    const atMs = this.#run.nowMs;
    const target = this.#point?.app.name === process ? this.#point.call : undefined;
    const step: Step = { kind: "fault", atMs, endMs: atMs + ms, process, text, target, site: target?.site };
    this.#log.steps.push(step);
    return step;
  }

  readonly #after = (ms: number, act: () => void): void => void this.#run.network.timeline.queue.after(ms, act);
}

/** "put", or "lock's LeaseGrant" if a call has several requests. */
function requestText({ call, rpc }: InjectionPoint): string {
  const method = call?.method ?? "the client";
  return rpc === undefined || /^(put|get|getKey|delete|txn|watch)$/.test(method) ? method : `${method}'s ${rpc}`;
}

function processFaultText({ kind, ms }: RunFault, point: InjectionPoint | undefined): string {
  const duration = durationText(Math.abs(ms));
  const moment = point?.phase === "request" ? `it sends ${requestText(point)}` : "it gets the result";
  const before = point === undefined ? "" : ` before ${moment}`;
  return {
    pause: `is paused for ${duration}${before}`,
    crash: `crashes${before}, and restarts after ${duration}`,
    isolate: `is isolated for ${duration}`,
    partition: `is cut off from the other members for ${duration}`,
    clock: `has its clock set ${duration} ${ms < 0 ? "behind" : "ahead"} for the next ${duration}`,
  }[kind];
}
