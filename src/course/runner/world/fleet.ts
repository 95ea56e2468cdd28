// Tracks each replica's lifecycle state, and queues messages for replicas that have not sent hello yet.
import type { DropReason } from "../../../lab/trace/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import type { Effect } from "./effects.ts";

/** A replica is "starting" until it sends hello, "killed" if the runner stopped it, and "died" if it failed. */
export type Lifecycle = "starting" | "running" | "killed" | "died";

interface Replica<Packet> {
  lifecycle: Lifecycle;
  paused: boolean;
  /** Whether the replica has ever sent hello, including before a restart. */
  everReady: boolean;
  /** Whether the replica has been restarted, which exempts it from the rule for messages before hello. */
  restarted: boolean;
  /** Whether the replica is treated as dead. It still exchanges messages, but clients and events skip it. */
  treatedAsDead: boolean;
  /** Deliveries that are queued until the replica sends hello. */
  held: Effect<Packet>[];
}

/** The maximum number of deliveries to queue for a replica that has not sent hello. */
const HELD_MAX = 1000;

/** The sender, receiver and time of a message to a replica. */
export interface SendInfo {
  readonly from: CourseAddress;
  readonly to: CourseAddress;
  readonly now: number;
}

/** Decides whether a message sent before the receiver's first hello is queued or dropped. */
export type BeforeHelloPolicy = (send: SendInfo) => "held" | "lost";

/** Holds the state of all replicas in a run, and the queue of effects for the host. */
export class Fleet<Packet> {
  readonly ids: readonly CourseAddress[];
  readonly #replicas: ReadonlyMap<CourseAddress, Replica<Packet>>;
  readonly #handleBeforeHello: BeforeHelloPolicy;
  #effects: Effect<Packet>[] = [];

  constructor(ids: readonly CourseAddress[], handleBeforeHello: BeforeHelloPolicy) {
    this.ids = ids;
    this.#handleBeforeHello = handleBeforeHello;
    this.#replicas = new Map(this.ids.map((id) => [id, newReplica()] as const));
  }

  /** Whether the replica's process is believed to be running. Returns false for an unknown ID. */
  isRunning(id: CourseAddress): boolean {
    const lifecycle = this.#replicas.get(id)?.lifecycle;
    return lifecycle === "starting" || lifecycle === "running";
  }

  /** Whether the replica is running and is not treated as dead. Clients and kill events target only such replicas. */
  isLiving(id: CourseAddress): boolean {
    return this.isRunning(id) && this.#replicas.get(id)?.treatedAsDead === false;
  }

  /** Whether the replica is running and has sent hello. */
  isListening(id: CourseAddress): boolean {
    return this.#replicas.get(id)?.lifecycle === "running";
  }

  isPaused(id: CourseAddress): boolean {
    return this.#replicas.get(id)?.paused ?? false;
  }

  wasEverReady(id: CourseAddress): boolean {
    return this.#replicas.get(id)?.everReady ?? false;
  }

  living(): CourseAddress[] {
    return this.ids.filter((id) => this.isLiving(id));
  }

  running(): CourseAddress[] {
    return this.ids.filter((id) => this.isRunning(id));
  }

  /** Returns the running replicas that have sent hello. */
  listening(): CourseAddress[] {
    return this.ids.filter((id) => this.isListening(id));
  }

  /** Returns the replicas that were killed and have not been restarted. */
  killed(): CourseAddress[] {
    return this.ids.filter((id) => this.#replicas.get(id)?.lifecycle === "killed");
  }

  paused(): CourseAddress[] {
    return this.ids.filter((id) => this.isPaused(id));
  }

  /** Handles a replica's hello, and delivers its queued messages. */
  markReady(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica?.lifecycle !== "starting") return;
    replica.lifecycle = "running";
    replica.everReady = true;
    this.#effects.push(...replica.held);
    replica.held = [];
  }

  /** Marks a replica as stopped, and discards its queued messages. */
  markStopped(id: CourseAddress, lifecycle: "killed" | "died"): void {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return;
    replica.lifecycle = lifecycle;
    replica.paused = false;
    replica.held = [];
  }

  /** Asks the host to terminate the replica's process. */
  kill(id: CourseAddress): void {
    this.markStopped(id, "killed");
    this.emit({ type: "kill", replica: id });
  }

  /** Treats a replica as dead for the rest of the run, although its process keeps running. */
  treatAsDead(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica !== undefined) replica.treatedAsDead = true;
  }

  /** Starts a killed replica again. */
  restart(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica?.lifecycle !== "killed") return;
    replica.lifecycle = "starting";
    replica.restarted = true;
    this.emit({ type: "restart", replica: id });
  }

  /** Pauses or resumes a live replica without notifying it. */
  setPaused(id: CourseAddress, paused: boolean): void {
    const replica = this.#replicas.get(id);
    if (replica === undefined || !this.isLiving(id) || replica.paused === paused) return;
    replica.paused = paused;
    this.emit({ type: paused ? "pause" : "resume", replica: id });
  }

  /**
   * Delivers to a running replica: immediately, or after its hello. Returns the reason if the message is lost. The rule
   * for early messages applies only before a replica's first hello, because the others can't know of a restart.
   */
  deliver(effect: Effect<Packet>, send: SendInfo): DropReason | undefined {
    const replica = this.#replicas.get(send.to);
    if (replica === undefined) return "dead";
    if (replica.lifecycle !== "starting") {
      this.#effects.push(effect);
      return undefined;
    }
    if (replica.treatedAsDead || (!replica.restarted && this.#handleBeforeHello(send) === "lost")) return "not-ready";
    if (replica.held.length >= HELD_MAX) return "overflow";
    replica.held.push(effect);
    return undefined;
  }

  emit(effect: Effect<Packet>): void {
    this.#effects.push(effect);
  }

  /** The effects since the last call, in order. */
  takeEffects(): readonly Effect<Packet>[] {
    const effects = this.#effects;
    if (effects.length > 0) this.#effects = [];
    return effects;
  }
}

function newReplica<Packet>(): Replica<Packet> {
  return { lifecycle: "starting", paused: false, everReady: false, restarted: false, treatedAsDead: false, held: [] };
}
