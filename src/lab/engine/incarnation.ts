// An incarnation is one lifetime of a simulated process, from its start to its crash.
//
// All incarnations share Node's thread. Code belongs to the incarnation whose event started it, and AsyncLocalStorage
// propagates that context through promises. An incarnation runs only in response to its own events: timers and incoming
// packets. A pause therefore defers these events, and a crash drops them. The promises of a crashed incarnation stay
// pending forever, and no `finally` block runs, as after `kill -9`.
//
// Other code can still wake an incarnation by resolving a shared promise. The effects are then contained: a paused
// incarnation's timers and messages are deferred, and a crashed incarnation's timers, messages and errors are dropped.
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import type { Clock, Prng, Timer } from "../../base/index.ts";
import type { RunTimeline } from "./timeline.ts";

/** "test" runs the body of a simulation. */
export type ProcessKind = "app" | "service" | "member" | "test";

/** The properties of a process that survive restarts. */
export interface ProcessTraits {
  readonly name: string;
  readonly kind: ProcessKind;
  /** The skew of the wall clock. */
  readonly wallOffsetMs: number;
}

/** The wall clock at the start of every run. */
export const EPOCH_MS = Date.UTC(2030, 0, 1);
/** The duration of an event loop iteration. It is nonzero so that polling loops cannot starve other events. */
export const TURN_MS = 0.05;

const incarnationContext = new AsyncLocalStorage<Incarnation>();

/** Returns the incarnation of the calling code, or undefined outside a simulation. */
export function currentIncarnation(): Incarnation | undefined {
  return incarnationContext.getStore();
}

/** Runs code with the real clock, timers and randomness. */
export function outsideSimulation<Result>(act: () => Result): Result {
  return incarnationContext.exit(act);
}

export class Incarnation implements Clock {
  readonly name: string;
  readonly kind: ProcessKind;
  /** The source of `Math.random` and of random bytes. */
  readonly random: Prng;
  /** Set this before `kill` to simulate the loss of the whole machine, which leaves its connections half open. */
  hasVanished = false;
  /** Called before an error fails the run. If the callback kills the incarnation, the run continues. */
  supervise: ((error: unknown) => void) | undefined;
  readonly #machine: ProcessTraits;
  readonly #timeline: RunTimeline;
  readonly #cleanups = new Set<() => void>();
  /** Events that came due during a pause, oldest first. */
  readonly #deferred: (() => void)[] = [];
  /** Packets whose sending is deferred until the pause ends. */
  readonly #unsent: (() => void)[] = [];
  /** The async context of this incarnation. It is cached because entering a context is cheaper than creating one. */
  #scope: AsyncResource | undefined;
  #pauses = 0;
  #resumedMs: number;
  #isDead = false;

  constructor(machine: ProcessTraits, timeline: RunTimeline, startCount: number) {
    this.name = machine.name;
    this.kind = machine.kind;
    this.random = timeline.random(`host/${machine.name}/${startCount}`);
    this.#machine = machine;
    this.#timeline = timeline;
    this.#resumedMs = timeline.queue.now;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get isPaused(): boolean {
    return this.#pauses > 0;
  }

  /** The time at which the incarnation started or last resumed, or Infinity while it is paused. */
  get runningSinceMs(): number {
    return this.isPaused ? Number.POSITIVE_INFINITY : this.#resumedMs;
  }

  now(): number {
    return this.#timeline.queue.now;
  }

  wallMs(): number {
    return Math.floor(EPOCH_MS + this.#machine.wallOffsetMs + this.now());
  }

  after(ms: number, act: () => void): Timer {
    let pending: (() => void) | undefined = act;
    this.#timeline.queue.after(ms, () => {
      if (pending !== undefined) this.deliver(() => pending?.());
    });
    return {
      cancel() {
        pending = undefined;
      },
    };
  }

  /** As in Node, an interval that is late fires only once. */
  every(ms: number, act: () => void): Timer {
    const fire = (): void => {
      timer = this.after(ms, fire);
      act();
    };
    let timer = this.after(ms, fire);
    return { cancel: () => timer.cancel() };
  }

  nextTurn(act: () => void): void {
    this.#timeline.queue.after(TURN_MS, () => this.deliver(act));
  }

  /** Fills `view` from `random`. */
  fillRandom<View extends ArrayBufferView>(view: View): View {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    for (let at = 0; at < bytes.length; at++) bytes[at] = this.random.uint32();
    return view;
  }

  /** Handles an event: now, after the pause, or never if the incarnation is dead. An exception fails the run. */
  deliver(act: () => void): void {
    if (this.#isDead) return;
    if (this.isPaused || this.#deferred.length > 0) this.#deferred.push(act);
    else this.runInContext(act);
  }

  /** Sends a packet: now, at the end of the pause, or never if the incarnation is dead. */
  transmit(send: () => void): void {
    if (this.#isDead) return;
    if (this.isPaused) this.#unsent.push(send);
    else send();
  }

  /** Fails the run, unless the incarnation is dead. */
  fail(error: unknown): void {
    if (!this.#isDead) this.supervise?.(error);
    if (!this.#isDead) this.#timeline.fail(error, this.kind === "test" ? undefined : this.name);
  }

  /** Suspends the incarnation, and returns a function that resumes it. Pauses may overlap. */
  pause(): () => void {
    const replica = this.name;
    if (this.#pauses++ === 0 && !this.#isDead) this.#timeline.emit((at) => ({ type: "pause", at, replica }));
    return () => {
      if (--this.#pauses > 0 || this.#isDead) return;
      this.#resumedMs = this.now();
      this.#timeline.emit((at) => ({ type: "resume", at, replica }));
      for (const send of this.#unsent.splice(0)) send();
      this.#runDeferredEvents();
    };
  }

  /**
   * Registers cleanup that the kernel would perform when the process dies, such as closing a socket. Returns a function
   * that unregisters the cleanup.
   */
  onDeath(cleanup: () => void): () => void {
    this.#cleanups.add(cleanup);
    return () => void this.#cleanups.delete(cleanup);
  }

  kill(): void {
    if (this.#isDead) return;
    this.#isDead = true;
    this.#deferred.length = 0;
    for (const cleanup of this.#cleanups) cleanup();
    this.#cleanups.clear();
  }

  /** Handles one deferred event per event of the run, so that promises settle between them. */
  #runDeferredEvents(): void {
    const next = this.isPaused ? undefined : this.#deferred.shift();
    if (next === undefined) return;
    this.#timeline.queue.after(0, () => this.#runDeferredEvents());
    this.runInContext(next);
  }

  /** Runs code in this incarnation's context, even if it is paused or dead. Use `deliver` for events. */
  runInContext(act: () => void): void {
    try {
      this.#scope ??= incarnationContext.run(this, () => new AsyncResource("Incarnation"));
      this.#scope.runInAsyncScope(act);
    } catch (error) {
      this.fail(error);
    }
  }
}
