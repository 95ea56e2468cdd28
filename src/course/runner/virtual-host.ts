// The host for in-memory replicas in virtual time, without processes or sockets. A run is a function of config, seed
// and the replicas' code.
import { Prng } from "../../base/index.ts";
import type { TraceEvent } from "../../lab/trace/index.ts";
import { type CourseAddress, type JsonObject, parseMessage } from "../protocol.ts";
import type { CourseConfig } from "./config/config.ts";
import { gradeRun, toVerdictEvent } from "./result/grade-run.ts";
import type { RunResult } from "./result/result.ts";
import type { Effect, HostedMachine } from "./world/effects.ts";
import type { HostedWorld } from "./world/hosted-world.ts";
import { TimedQueue } from "./world/timed-queue.ts";
import { CourseWorld } from "./world/world.ts";

/** A replica in memory. Times are in ms; `takeMessages` is called after every other call and empties its outbox. */
export interface VirtualReplica {
  start(now: number): void;
  receive(message: JsonObject, now: number): void;
  tick(now: number): void;
  takeMessages(): readonly object[];
}

/** Creates a replica, at the start and after each restart. */
export type VirtualReplicaFactory = (options: {
  readonly id: CourseAddress;
  readonly others: readonly CourseAddress[];
  /** Differs by replica and incarnation. */
  readonly seed: string;
  readonly now: number;
  /** 0 at first, then the number of restarts. */
  readonly incarnation: number;
}) => VirtualReplica;

/** The replicas of a virtual host, and their timing. */
export interface VirtualHostOptions {
  readonly seed: string;
  readonly makeReplica: VirtualReplicaFactory;
  /**
   * One hop, from a replica to the simulator or back, takes `base` ms and up to `jitter` ms more. Default 0.1 and 0.02.
   */
  readonly hop?: { readonly base: number; readonly jitter: number };
  /** How often replicas tick, in ms. Default 5. */
  readonly tickMs?: number;
}

/** A virtual run. */
export interface VirtualRunOptions extends VirtualHostOptions {
  readonly config: CourseConfig;
  /** Receives every event, messages and operations included. */
  readonly observe?: (event: TraceEvent) => void;
}

/** Runs a config in virtual time and grades the result. */
export function runVirtually(options: VirtualRunOptions): RunResult {
  const { config, seed, observe } = options;
  const world = new CourseWorld<string>({ config, seed, observe, observeMessage: observe });
  const host = new VirtualHost(world, options);
  const endedAt = host.drive(world);
  const probes = world.probe(endedAt);
  const at = probes === undefined ? endedAt : host.drive(probes);
  const judgement = gradeRun(config, world.outcome());
  observe?.(toVerdictEvent(judgement, { at, endedAt }));
  return {
    config: config.name,
    configPath: config.name,
    seed,
    replica: "in memory",
    ...judgement,
    durationMs: endedAt,
  };
}

type VirtualEvent =
  | { readonly type: "tick" }
  | { readonly type: "to-world"; readonly from: CourseAddress; readonly text: string; readonly incarnation: number }
  | { readonly type: "to-replica"; readonly to: CourseAddress; readonly text: string; readonly incarnation: number };

interface Slot {
  /** Undefined while the replica is down. */
  replica: VirtualReplica | undefined;
  incarnation: number;
  paused: boolean;
  /** Messages that arrived while the replica was paused. */
  backlog: string[];
  /** The delivery times of the latest outgoing and incoming messages, used to keep FIFO order like loopback sockets. */
  lastSentDue: number;
  lastReceivedDue: number;
}

/** Runs the in-memory replicas of one simulation, starting at time 0. */
export class VirtualHost {
  readonly #options: VirtualHostOptions;
  readonly #world: HostedWorld<string>;
  readonly #queue = new TimedQueue<VirtualEvent>();
  readonly #slots = new Map<CourseAddress, Slot>();
  readonly #hopRandom: Prng;
  readonly #hop: { readonly base: number; readonly jitter: number };
  readonly #tickMs: number;
  #machine: HostedMachine<string>;
  #now = 0;
  #finished = false;

  constructor(world: HostedWorld<string>, options: VirtualHostOptions) {
    const { seed, hop, tickMs } = options;
    this.#options = options;
    this.#world = world;
    this.#machine = world;
    this.#hopRandom = new Prng(`${seed}/hops`);
    this.#hop = hop ?? { base: 0.1, jitter: 0.02 };
    this.#tickMs = tickMs ?? 5;
    for (const id of this.#world.fleet.ids) this.#start(id, 0);
    this.#queue.add({ due: this.#tickMs, item: { type: "tick" } });
  }

  /** Runs `machine` (the main simulation or the probes) until it finishes. Returns the virtual time in ms. */
  drive(machine: HostedMachine<string>): number {
    this.#machine = machine;
    this.#finished = false;
    for (this.#runEffects(); !this.#finished; this.#runEffects()) this.#step();
    return this.#now;
  }

  #runEffects(): void {
    for (const effect of this.#world.fleet.takeEffects()) this.#apply(effect);
  }

  #step(): void {
    const worldDue = this.#machine.nextDeadline();
    this.#now = Math.min(worldDue, this.#queue.nextDue());
    if (worldDue <= this.#now) this.#machine.advance(this.#now);
    else this.#dispatch(this.#queue.takeDue(this.#now)?.item);
  }

  #dispatch(event: VirtualEvent | undefined): void {
    if (event === undefined) return;
    switch (event.type) {
      case "tick":
        return this.#tick();
      case "to-world":
        return this.#receiveFrom(event.from, event);
      case "to-replica":
        return this.#receiveAt(event.to, event);
    }
  }

  #tick(): void {
    this.#queue.add({ due: this.#now + this.#tickMs, item: { type: "tick" } });
    for (const [id, slot] of this.#slots) {
      if (slot.replica === undefined || slot.paused) continue;
      slot.replica.tick(this.#now);
      this.#drainOutbox(id, slot);
    }
  }

  #receiveFrom(from: CourseAddress, { text, incarnation }: { text: string; incarnation: number }): void {
    if (this.#slots.get(from)?.incarnation !== incarnation) return;
    const replicas = this.#world.fleet.ids.length;
    const parsed = parseMessage(JSON.parse(text), { from, replicas });
    this.#machine.receive(from, { parsed, packet: text, bytes: text.length, now: this.#now });
  }

  #receiveAt(to: CourseAddress, { text, incarnation }: { text: string; incarnation: number }): void {
    const slot = this.#slots.get(to);
    if (slot?.replica === undefined || slot.incarnation !== incarnation) return;
    if (slot.paused) {
      slot.backlog.push(text);
      return;
    }
    slot.replica.receive(JSON.parse(text), this.#now);
    this.#drainOutbox(to, slot);
  }

  #apply(effect: Effect<string>): void {
    switch (effect.type) {
      case "deliver":
        return this.#deliver(effect.to, effect.packet);
      case "request":
        return this.#deliver(effect.to, JSON.stringify(effect.message));
      case "kill":
        return this.#kill(effect.replica);
      case "restart":
        return this.#start(effect.replica, (this.#slots.get(effect.replica)?.incarnation ?? 0) + 1);
      case "pause":
      case "resume":
        return this.#setPaused(effect.replica, effect.type === "pause");
      case "finish":
        this.#finished = true;
    }
  }

  #start(id: CourseAddress, incarnation: number): void {
    const { ids } = this.#world.fleet;
    const seed = `${this.#options.seed}/replica/${id}/${incarnation}`;
    const others = new Prng(seed).shuffle(ids.filter((other) => other !== id));
    const replica = this.#options.makeReplica({ id, others, seed, now: this.#now, incarnation });
    const slot: Slot = { replica, incarnation, paused: false, backlog: [], lastSentDue: 0, lastReceivedDue: 0 };
    this.#slots.set(id, slot);
    replica.start(this.#now);
    this.#drainOutbox(id, slot);
  }

  #kill(id: CourseAddress): void {
    const slot = this.#slots.get(id);
    if (slot !== undefined) slot.replica = undefined;
  }

  #setPaused(id: CourseAddress, paused: boolean): void {
    const slot = this.#slots.get(id);
    if (slot === undefined) return;
    slot.paused = paused;
    if (paused) return;
    const backlog = slot.backlog;
    slot.backlog = [];
    for (const text of backlog) this.#receiveAt(id, { text, incarnation: slot.incarnation });
  }

  #deliver(to: CourseAddress, text: string): void {
    const slot = this.#slots.get(to);
    if (slot === undefined) return;
    slot.lastReceivedDue = Math.max(this.#now + this.#hopTime(), slot.lastReceivedDue);
    const item: VirtualEvent = { type: "to-replica", to, text, incarnation: slot.incarnation };
    this.#queue.add({ due: slot.lastReceivedDue, item });
  }

  #drainOutbox(from: CourseAddress, slot: Slot): void {
    for (const message of slot.replica?.takeMessages() ?? []) {
      slot.lastSentDue = Math.max(this.#now + this.#hopTime(), slot.lastSentDue);
      const item: VirtualEvent = {
        type: "to-world",
        from,
        text: JSON.stringify(message),
        incarnation: slot.incarnation,
      };
      this.#queue.add({ due: slot.lastSentDue, item });
    }
  }

  #hopTime(): number {
    return this.#hop.base + this.#hopRandom.float() * this.#hop.jitter;
  }
}
