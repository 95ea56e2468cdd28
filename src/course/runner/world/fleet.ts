// The world's view of the replicas: running, ready or paused, and the messages held until a late hello.
import type { DropReason } from "../../../lab/trace/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import type { Effect } from "./effects.ts";

/** A replica's life: "starting" until its hello; "killed" by an event, "died" by itself. */
export type Life = "starting" | "running" | "killed" | "died";

interface Replica<Packet> {
  life: Life;
  paused: boolean;
  /** Whether any incarnation of it ever said hello. */
  everReady: boolean;
  /** Whether an event started it again: its first hello is no longer what counts. */
  restarted: boolean;
  /** It still runs and exchanges messages, but clients and events skip it for the rest of the run. */
  givenUp: boolean;
  /** Deliveries that wait for its hello. */
  held: Effect<Packet>[];
}

/** More deliveries than this are not held for a replica that is slow to say hello. */
const HELD_MAX = 1000;

/** Something on its way from a replica or client to the replica `to`. */
export interface Sending {
  readonly from: CourseAddress;
  readonly to: CourseAddress;
  readonly now: number;
}

/** Decides about what is sent to a replica before its first hello: whether it is held until then, or lost. */
export type EarlySendingRule = (sending: Sending) => "held" | "lost";

/** All replicas of a run, and the effects of the world in order. */
export class Fleet<Packet> {
  readonly ids: readonly CourseAddress[];
  readonly #replicas: ReadonlyMap<CourseAddress, Replica<Packet>>;
  readonly #judgeEarly: EarlySendingRule;
  #effects: Effect<Packet>[] = [];

  constructor(ids: readonly CourseAddress[], judgeEarly: EarlySendingRule) {
    this.ids = ids;
    this.#judgeEarly = judgeEarly;
    this.#replicas = new Map(this.ids.map((id) => [id, newReplica()] as const));
  }

  /** Whether its process runs, as far as the world knows. False for ids that are no replica's. */
  isRunning(id: CourseAddress): boolean {
    const life = this.#replicas.get(id)?.life;
    return life === "starting" || life === "running";
  }

  /** Whether it runs and was not given up: clients ask only these, and events kill only these. */
  isLiving(id: CourseAddress): boolean {
    return this.isRunning(id) && this.#replicas.get(id)?.givenUp === false;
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

  /** Those that run and have said hello. */
  listening(): CourseAddress[] {
    return this.ids.filter((id) => this.#replicas.get(id)?.life === "running");
  }

  /** Those that an event killed and that no event restarted. */
  killed(): CourseAddress[] {
    return this.ids.filter((id) => this.#replicas.get(id)?.life === "killed");
  }

  paused(): CourseAddress[] {
    return this.ids.filter((id) => this.isPaused(id));
  }

  /** It said hello: what waited for it goes out now. */
  ready(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica?.life !== "starting") return;
    replica.life = "running";
    replica.everReady = true;
    this.#effects.push(...replica.held);
    replica.held = [];
  }

  /** Ends a life; `life` says how. */
  end(id: CourseAddress, life: "killed" | "died"): void {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return;
    replica.life = life;
    replica.paused = false;
    replica.held = [];
  }

  /** Has the host end its process. */
  kill(id: CourseAddress): void {
    this.end(id, "killed");
    this.emit({ type: "kill", replica: id });
  }

  /** Counts it as dead, although it keeps running. */
  giveUp(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica !== undefined) replica.givenUp = true;
  }

  /** Starts a killed replica again. */
  restart(id: CourseAddress): void {
    const replica = this.#replicas.get(id);
    if (replica?.life !== "killed") return;
    replica.life = "starting";
    replica.restarted = true;
    this.emit({ type: "restart", replica: id });
  }

  /** Stops or continues a living replica without its noticing. */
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
  hand(effect: Effect<Packet>, sending: Sending): DropReason | undefined {
    const replica = this.#replicas.get(sending.to);
    if (replica === undefined) return "dead";
    if (replica.life !== "starting") {
      this.#effects.push(effect);
      return undefined;
    }
    if (replica.givenUp || (!replica.restarted && this.#judgeEarly(sending) === "lost")) return "not-ready";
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
  return { life: "starting", paused: false, everReady: false, restarted: false, givenUp: false, held: [] };
}
