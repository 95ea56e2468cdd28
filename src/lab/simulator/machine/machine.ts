// A simulated machine: a clock, and a process that starts, pauses and crashes. Subclasses define the process.

import { ownValue } from "../../../base/index.ts";
import type { PeerMessage } from "../../../db/replica/index.ts";
import type { Recovered } from "../../../db/wal/index.ts";
import type { LogIndex, Membership } from "../../../raft/index.ts";
import type { ClientRequest, ClientResponse } from "../clients/client-messages.ts";
import type { CoverageCounter } from "../coverage.ts";
import type { EventQueue } from "../event-queue.ts";
import type { Choices, CrashParameters } from "../faults/choices.ts";
import type { Boundary, TimedStep } from "../faults/decisions.ts";
import type { OperationTable } from "../invariants/client-rules.ts";
import type { RaftInvariants } from "../invariants/raft-invariants.ts";
import { nothingSynced, recordCompaction, recordRecovery } from "../invariants/synced-state.ts";
import type { NodeListener } from "../invariants/watched-node.ts";
import type { ObservedNode, SyncedState, WatchedReplica } from "../invariants/watched-replica.ts";
import type { ClockSettings, RunSettings } from "../settings.ts";
import type { CrashDamage, CrashOptions } from "./machine-disk.ts";

/** The volatile state that all processes have. */
export interface Process extends ObservedNode {
  /** The last index that the state machine has applied. */
  appliedIndex: LogIndex;
}

/** A machine's interface to the rest of the simulation. */
export interface Environment {
  readonly seed: string;
  readonly settings: RunSettings;
  readonly queue: EventQueue;
  readonly choices: Choices;
  readonly invariants: RaftInvariants;
  readonly coverage: CoverageCounter;
  readonly operationTable: OperationTable;
  /** Called when a state machine has applied an entry. `hash` is the resulting state hash. */
  applied(machine: SimulatedMachine, index: LogIndex, hash: number): void;
  /** Sends a message to another machine. */
  sent(from: SimulatedMachine, message: PeerMessage): void;
  respond(from: SimulatedMachine, response: ClientResponse): void;
  crashed(machine: SimulatedMachine, why: string, damage: CrashDamage): void;
  /** Called when a pause ends, before the process handles the deferred events. */
  resumed(machine: SimulatedMachine): void;
  /** Adds a client's observation to the trace. It has no other effect. */
  traceObservation(machine: SimulatedMachine, what: () => string): void;
}

/** The identity of a machine in its world. */
export interface MachineIdentity {
  readonly id: string;
  readonly number: number;
  /** The membership before the first log entry. */
  readonly membership: Membership;
}

/** The sender of a message. */
export interface MessageOrigin<From = SimulatedMachine> {
  readonly from: From;
  /** The number of the sender's process, counted from 1. */
  readonly startCount: number;
}

const TRUE_CLOCK: ClockSettings = { offsetMs: 0, speed: 1 };

export abstract class SimulatedMachine<Running extends Process = Process> implements WatchedReplica {
  readonly id: string;
  readonly number: number;
  readonly durable: SyncedState;
  running: Running | undefined;
  previous: Running | undefined;
  /** Whether the machine is permanently down, because it lost its disk or was removed. */
  retired = false;
  /** Whether the machine was retired by `wipe`. */
  isDiskLost = false;
  /** The number of times that the process has been started. */
  startCount = 0;
  /** Whether the machine stays faulty during the liveness phase. */
  staysFaulty = false;
  protected readonly world: Environment;
  protected readonly membership: Membership;
  protected readonly tickMs: number;
  /** Receives the events of the process's node. */
  protected readonly nodeListener: NodeListener;
  readonly #clock: ClockSettings;
  /** How often each crash point has been passed, over all restarts. */
  readonly #crashPointCounts = new Map<Boundary, number>();
  /** When the next tick is planned, virtual ms. */
  #tickAt = 0;
  /** The end of the current pause, virtual ms; undefined once the process has resumed. */
  #pausedUntil: number | undefined;
  /** Events that arrived during a pause, in order. */
  #deferred: (() => void)[] = [];
  /** The end of the stall of each kind of step, virtual ms. */
  readonly #stalledUntil = new Map<TimedStep, number>();
  #isHealed = false;

  constructor(world: Environment, { id, number, membership }: MachineIdentity) {
    this.id = id;
    this.number = number;
    this.world = world;
    this.membership = membership;
    this.tickMs = world.settings.raft.tickMs ?? 1;
    this.#clock = ownValue(world.settings.clocks, id) ?? TRUE_CLOCK;
    this.durable = nothingSynced(membership);
    const { invariants } = world;
    this.nodeListener = {
      onInput: (input) => this.running && invariants.handled(this, this.running, input),
      onReady: (ready) => this.running && invariants.checkReady(this, this.running, ready),
      compacted: (index, { forgotTo }) => recordCompaction(invariants, this, { index, forgotTo }),
    };
  }

  /** The machine's own monotonic clock, ms. */
  get clock(): number {
    return this.#clock.offsetMs + this.world.queue.now * this.#clock.speed;
  }

  /** True once the fault phase has ended, after which all delays are short. */
  get isHealed(): boolean {
    return this.#isHealed;
  }

  /** When the election timer fires unless it is reset, virtual ms; undefined while none runs. */
  get electionDue(): number | undefined {
    const ticks = this.#isPaused ? undefined : this.running?.node.electionRemainingTicks;
    return ticks === undefined ? undefined : this.#tickAt + ((ticks - 1) * this.tickMs) / this.#clock.speed;
  }

  /** False for a spare machine that has not been added to the cluster yet. */
  get isPresent(): boolean {
    return true;
  }

  /** Whether a crash now could lose a write. */
  abstract get isWriting(): boolean;

  /** A message arrives. */
  abstract receive(message: PeerMessage, by: MessageOrigin): void;

  /** A client's request arrives. */
  abstract serve(request: ClientRequest): void;

  /** Starts a process from the disk, with `seed` for its generator. Returns undefined if the disk is corrupt. */
  protected abstract boot(seed: string): { readonly running: Running; readonly recovered: Recovered } | undefined;

  /** Cleans up after a crash, in which the machine may have lost power. */
  protected abstract shutDown(options: CrashOptions): CrashDamage;

  protected abstract loseDisk(): void;

  protected abstract tick(running: Running): void;

  /** Performs the effects of the latest event. */
  protected abstract processEffects(running: Running): void;

  /** Returns the time of the tick that follows the tick due at `due`. */
  protected abstract nextTick(due: number): number;

  /** Starts the process, if it does not run. */
  start(): void {
    if (this.running !== undefined || this.retired || this.staysFaulty) return;
    const booted = this.boot(`${this.world.seed}/node/${this.id}/${this.startCount++}`);
    if (booted === undefined) return;
    const { running, recovered } = booted;
    this.running = running;
    this.world.invariants.started(this, running, recovered);
    this.#planTick(running, this.clock + this.tickMs);
    this.processEffects(running);
  }

  /** Crashes the process. During the fault phase, it restarts automatically after `parameters.downMs`. */
  crash(why: string, parameters: CrashParameters): void {
    if (this.running === undefined) return;
    this.previous = this.running;
    this.running = undefined;
    this.#pausedUntil = undefined;
    this.#deferred = [];
    const damage = this.shutDown({ damage: parameters.damage, processOnly: parameters.processOnly ?? false });
    if (damage.isPowerLost && this.stalledMs("sync") > 0) this.world.coverage.increment("power lost during a stall");
    this.#stalledUntil.clear();
    this.world.crashed(this, why, damage);
    if (!this.#isHealed) this.world.queue.after(parameters.downMs, () => this.start());
  }

  /** Marks a crash point between two steps. Returns true if the process crashed there. */
  crashesAt(boundary: Boundary): boolean {
    const n = (this.#crashPointCounts.get(boundary) ?? 0) + 1;
    this.#crashPointCounts.set(boundary, n);
    const crash = this.world.choices.crashAt(this.number, boundary, n);
    if (crash === undefined) return false;
    this.crash(boundary, crash);
    return true;
  }

  /**
   * Kills the process and erases the disk. The ID is never reused, because the node's votes and log are lost. `durable`
   * is kept, because earlier acknowledgements still count.
   */
  wipe(): void {
    this.retired = true;
    this.isDiskLost = true;
    this.crash("and loses its disk", { downMs: 0, damage: undefined });
    this.loseDisk();
  }

  /** Suspends the process for `ms`. Events are deferred until it resumes. */
  pause(ms: number): void {
    if (this.running === undefined) return;
    const { queue } = this.world;
    this.#pausedUntil = Math.max(this.#pausedUntil ?? 0, queue.now + ms);
    queue.at(this.#pausedUntil, () => {
      if (!this.#isPaused) this.#resume();
    });
  }

  /** Blocks newly started steps of these kinds until `ms` from now. */
  stall(steps: readonly TimedStep[], ms: number): void {
    for (const step of steps) this.#stalledUntil.set(step, this.world.queue.now + Math.max(ms, this.stalledMs(step)));
  }

  /** The remaining time of a stall; 0 without one. */
  stalledMs(step: TimedStep): number {
    return Math.max(0, (this.#stalledUntil.get(step) ?? 0) - this.world.queue.now);
  }

  /** The duration of the n-th step of a kind, which begins now. */
  durationOf(step: TimedStep, n: number): number {
    return this.stalledMs(step) + this.world.choices.duration(this.number, step, n);
  }

  /** Ends pauses and stalls, and caps all further delays. */
  heal(): void {
    this.#isHealed = true;
    this.#stalledUntil.clear();
    this.#resume();
  }

  /** Runs an event on the process, if there is one. A paused process defers it. */
  turn(event: (running: Running) => void): void {
    const { running } = this;
    if (running === undefined) return;
    if (this.#isPaused) {
      this.#deferred.push(() => this.turn(event));
      return;
    }
    event(running);
    this.processEffects(running);
  }

  /** Runs `act` after `delay`, unless the process has crashed by then. A paused process defers it. */
  runAfter(running: Running, delay: number, act: () => void): void {
    if (delay <= 0 && !this.#isPaused) {
      act();
      return;
    }
    const attempt = () => {
      if (this.running !== running) return;
      if (this.#isPaused) this.#deferred.push(attempt);
      else act();
    };
    this.world.queue.after(delay, attempt);
  }

  /** Checks and records the state that a new process has recovered from its disk. */
  protected recordRecovered(recovered: Recovered): void {
    recordRecovery(this.world.invariants, this, { ...recovered, membership: this.membership });
  }

  get #isPaused(): boolean {
    return this.world.queue.now < (this.#pausedUntil ?? 0);
  }

  #resume(): void {
    if (this.#pausedUntil === undefined) return;
    this.#pausedUntil = undefined;
    this.world.resumed(this);
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const act of deferred) act();
  }

  #planTick(running: Running, due: number): void {
    const delay = (due - this.clock) / this.#clock.speed;
    this.#tickAt = this.world.queue.now + delay;
    this.runAfter(running, delay, () => {
      this.tick(running);
      this.processEffects(running);
      if (this.running === running) this.#planTick(running, this.nextTick(due));
    });
  }
}
