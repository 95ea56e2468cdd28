// Chooses the faults to inject into app calls during one call of `chaos`.
//
// A call lasts only milliseconds, so faults at random times rarely hit one. A fixed probability per call would flood a
// busy loop with faults, and still miss a call that is made only once.
//
// Instead, every call site gets about the same number of faults, however often it runs, and gets the applicable fault
// that it has seen least. Faults can also mask each other: a crash clears a cache that a late response has corrupted.
// Each seed therefore enables only some kinds of fault (swarm testing), and consecutive seeds rotate through the kinds.
// Seeds are independent, so each can be replayed alone.
import type { Prng } from "../../base/index.ts";
import { type Incarnation, randomDuration } from "../../lab/engine/index.ts";
import type { CallLog, InjectionPoint } from "../calls/call-log.ts";
import { type AnyKind, EFFECTS, type Effect, GRACE_MS } from "./effects.ts";

export interface ChosenFault {
  readonly effect: Effect;
  readonly ms: number;
  /** Whether the fault may outlast the duration of `chaos`, which then waits for it. */
  readonly mayOverrun: boolean;
}

interface ChooserOptions {
  readonly seed: number;
  readonly kinds: readonly AnyKind[];
  readonly ms: number;
  readonly mayOverrun: boolean;
  mayStop(app: Incarnation): boolean;
}

interface Visits {
  count: number;
  lastMs: number;
  readonly injectionCounts: Map<Effect, number>;
}

/** Kinds with several effects get more seeds. */
const ROTATION: readonly AnyKind[] = [
  "outage",
  "loss",
  "crash",
  "outage",
  "delay",
  "pause",
  "compact",
  "delay",
  "lag",
  "loss",
];
const FURTHER_KIND_CHANCE = 0.25;
/** The mean time between two faults. */
const GAP_MS = { from: 1000, to: 4000 };
const CHANCE_MAX = 0.3;
/** The time for a successor to act after a TTL has passed. */
const BEYOND_TTL_MS = { from: 2000, to: 6000 };
const OVERRUN_TTL_MS_MAX = 120_000;
/** When the first outage may start, as fractions of the `chaos` duration. No TTL is known at the very start. */
const FIRST_OUTAGE = { from: 0.03, within: 0.25 };
/**
 * With locks, an outage is most harmful when a holder acts on data that it has read. Other points use these low
 * probabilities.
 */
const OUTAGE_CHANCE = { holder: 0.15, bystander: 0.02 };

export class FaultChooser {
  readonly #random: Prng;
  readonly #log: CallLog;
  readonly #options: ChooserOptions;
  readonly #enabled: Set<AnyKind>;
  readonly #gapMs: number;
  readonly #visits = new Map<string, Visits>();
  /** Outages do not overlap. The next may start once the remaining time has dropped to this value. */
  #nextOutageLeftMs: number;

  constructor(random: Prng, log: CallLog, options: ChooserOptions) {
    this.#random = random;
    this.#log = log;
    this.#options = options;
    const rotation = ROTATION.filter((kind) => options.kinds.includes(kind));
    const first = rotation[options.seed % rotation.length];
    this.#enabled = new Set(
      [...new Set(rotation)].filter((kind) => random.chance(FURTHER_KIND_CHANCE) || kind === first),
    );
    if (first === "crash") this.#enabled.delete("outage");
    this.#gapMs = randomDuration(random, GAP_MS);
    this.#nextOutageLeftMs = options.ms * (1 - FIRST_OUTAGE.from - FIRST_OUTAGE.within * random.float());
  }

  /**
   * Returns the fault to inject at a point, if any. `name` identifies the point across all apps, and `leftMs` is the
   * remaining duration of `chaos`.
   */
  chooseAt(
    point: InjectionPoint,
    { name, leftMs }: { readonly name: string; readonly leftMs: number },
  ): ChosenFault | undefined {
    const visits = this.#visits.get(name) ?? {
      count: 0,
      lastMs: point.app.now(),
      injectionCounts: new Map<Effect, number>(),
    };
    this.#visits.set(name, visits);
    const share = (point.app.now() - visits.lastMs) / (this.#gapMs * this.#visits.size);
    visits.lastMs = point.app.now();
    const isDue = this.#random.chance(Math.min(CHANCE_MAX, share + CHANCE_MAX / ++visits.count));
    if (!isDue && !(this.#isInCriticalSection(point) && this.#random.chance(CHANCE_MAX))) return undefined;

    const injectionCount = (effect: Effect): number => visits.injectionCounts.get(effect) ?? 0;
    const applicable = EFFECTS.filter(
      (effect) =>
        (isDue || effect.kind === "outage") && this.#isEnabled(effect.kind, point, visits) && effect.appliesTo(point),
    );
    for (const effect of this.#random
      .shuffle(applicable)
      .sort((one, other) => injectionCount(one) - injectionCount(other))) {
      const fault = this.#createFault(effect, point, leftMs);
      if (fault === undefined) continue;
      visits.injectionCounts.set(effect, injectionCount(effect) + 1);
      return fault;
    }
    return undefined;
  }

  /** Besides their chosen kinds, even-numbered seeds enable the kinds to which the application looks vulnerable. */
  #isEnabled(kind: AnyKind, { app }: InjectionPoint, { count }: Visits): boolean {
    const { seed, kinds, mayStop } = this.#options;
    if (kind === "stop") return kinds.includes(kind) && (seed % 2 === 0 || this.#enabled.size === 0) && mayStop(app);
    // The lock of a crashed app may stop the others for most of the run.
    if (kind === "crash" && this.#hasLocks) return this.#enabled.has(kind) && !this.#enabled.has("outage");
    if (this.#enabled.has(kind)) return true;
    if (seed % 2 === 1 || !kinds.includes(kind)) return false;
    if (kind === "outage") return this.#log.keyLocks.releasedTtlsMs.size > 0 && !this.#enabled.has("crash");
    if (kind === "lag") return this.#log.hasSerializableReads;
    // Inject on the first visit, because the call may never be made again.
    return count === 1 && (kind === "loss" || kind === "crash");
  }

  /** Whether the program uses the client's locks, or has acquired and released a hand-made lock. */
  get #hasLocks(): boolean {
    return this.#log.hasLocks || this.#log.keyLocks.releasedTtlsMs.size > 0;
  }

  #locksOf(app: Incarnation): { readonly ttlMs: number; readonly sinceMs: number }[] {
    const handMade = this.#log.keyLocks.heldBy(app).filter(({ ttlMs }) => this.#mayExpire(ttlMs));
    return [...this.#log.locksOf(app), ...handMade];
  }

  /**
   * Whether an outage may outlast a TTL. A test may expect a key to outlive a shorter `chaos`, unless the key is a
   * lock.
   */
  #mayExpire(ttlMs: number): boolean {
    const isLockTtl = this.#log.renewedTtlsMs.has(ttlMs) || this.#log.keyLocks.releasedTtlsMs.has(ttlMs);
    return ttlMs <= this.#options.ms || (isLockTtl && ttlMs <= OVERRUN_TTL_MS_MAX);
  }

  /** Whether the holder of a lock begins a call, after it has had time to read something. */
  #isInCriticalSection({ app, phase, call, rpc }: InjectionPoint): boolean {
    // The holder of a hand-made lock often reads to check that it still owns the lock. The harmful moment is after
    // that.
    if (rpc === "Range" && this.#log.locksOf(app).length === 0) return false;
    return phase === "request" && this.#locksOf(app).some(({ sinceMs }) => sinceMs < (call?.atMs ?? 0));
  }

  #createFault(effect: Effect, point: InjectionPoint, leftMs: number): ChosenFault | undefined {
    if (effect.kind === "outage") return this.#createOutage(effect, point, leftMs);
    if (effect.kind !== "stop") return this.#withRandomDuration(effect);
    // An application may rely on its full grace period, so stop it only if that period fits into the remaining time.
    const ms = Math.min(GRACE_MS, Math.floor(this.#options.ms / 2));
    return ms <= leftMs ? { effect, ms, mayOverrun: false } : undefined;
  }

  #withRandomDuration(effect: Effect): ChosenFault {
    return { effect, ms: randomDuration(this.#random, effect.durationMs), mayOverrun: false };
  }

  #createOutage(effect: Effect, point: InjectionPoint, leftMs: number): ChosenFault | undefined {
    if (leftMs > this.#nextOutageLeftMs) return undefined;
    const heldLocks = this.#locksOf(point.app);
    const isInCriticalSection = this.#isInCriticalSection(point);
    const chance = heldLocks.length > 0 ? OUTAGE_CHANCE.holder : OUTAGE_CHANCE.bystander;
    const hasHolders = this.#log.hasLocks || [...this.#log.keyLocks.ttlsMs].some((ttlMs) => this.#mayExpire(ttlMs));
    if (!this.#random.chance((effect.weight ?? 1) * (hasHolders && !isInCriticalSection ? chance : 1)))
      return undefined;
    // A key that is never released may not be a lock, so it must not hide the other TTLs of the program.
    const knownTtlsMs =
      heldLocks.length > 0 && this.#hasLocks ? heldLocks.map(({ ttlMs }) => ttlMs) : [...this.#log.ttlsMs];
    const ttlsMs = effect.outlastsTtl ? knownTtlsMs : [];
    const fault = this.#outageBeyondTtl(effect, ttlsMs, leftMs) ?? this.#withRandomDuration(effect);
    this.#nextOutageLeftMs = leftMs - fault.ms - this.#gapMs;
    return fault;
  }

  /**
   * Returns an outage that outlasts one of the TTLs. It may prolong `chaos` only if the TTL exceeds half its duration.
   */
  #outageBeyondTtl(effect: Effect, ttlsMs: readonly number[], leftMs: number): ChosenFault | undefined {
    const { ms, mayOverrun } = this.#options;
    const isLong = (ttlMs: number): boolean =>
      mayOverrun && ttlMs > ms / 2 && ttlMs <= OVERRUN_TTL_MS_MAX && this.#mayExpire(ttlMs);
    const possible = ttlsMs.filter((ttlMs) => ttlMs < leftMs || isLong(ttlMs));
    if (possible.length === 0) return undefined;
    const ttlMs = this.#random.pick(possible);
    return { effect, ms: ttlMs + randomDuration(this.#random, BEYOND_TTL_MS), mayOverrun: isLong(ttlMs) };
  }
}
