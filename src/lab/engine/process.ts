// A simulated process across restarts. Like a supervisor, it starts a new incarnation as soon as no fault keeps the
// process down.
import type { Prng } from "../../base/index.ts";
import { Incarnation, type ProcessKind, type ProcessTraits } from "./incarnation.ts";
import type { RunTimeline } from "./timeline.ts";

export interface ProcessDefinition {
  readonly name: string;
  readonly kind: ProcessKind;
  /** Called each time the process starts. */
  readonly boot?: (incarnation: Incarnation) => void;
  /** Applies a crash to the machine's disk, and returns whether the machine has lost its power. */
  readonly damage?: (random: Prng) => boolean;
}

const APP_START_MS_MAX = 10;

export class VirtualProcess implements ProcessTraits {
  readonly name: string;
  readonly kind: ProcessKind;
  readonly damage: ProcessDefinition["damage"];
  wallOffsetMs = 0;
  readonly #timeline: RunTimeline;
  readonly #boot: ProcessDefinition["boot"];
  #incarnation: Incarnation;
  #startCount = 0;
  /** The number of `holdDown` calls that have not been released. */
  #holds = 0;

  /** The process starts asynchronously. */
  constructor(timeline: RunTimeline, { name, kind, boot, damage }: ProcessDefinition) {
    this.name = name;
    this.kind = kind;
    this.damage = damage;
    this.#timeline = timeline;
    this.#boot = boot;
    this.#incarnation = this.#start();
  }

  /** The latest incarnation, which may be dead. */
  get incarnation(): Incarnation {
    return this.#incarnation;
  }

  /** Kills the process, and keeps it down until the returned function is called. */
  holdDown(detail: string): () => void {
    const replica = this.name;
    if (this.#holds++ === 0) {
      this.#timeline.emit((at) => ({ type: "kill", at, replica, detail }));
      this.#incarnation.kill();
    }
    return () => {
      if (--this.#holds > 0) return;
      this.#timeline.emit((at) => ({ type: "restart", at, replica }));
      this.#incarnation = this.#start();
    };
  }

  #start(): Incarnation {
    const incarnation = new Incarnation(this, this.#timeline, this.#startCount++);
    // Apps start in an order that the seed chooses.
    incarnation.after(this.kind === "app" ? incarnation.random.float() * APP_START_MS_MAX : 0, () =>
      this.#boot?.(incarnation),
    );
    return incarnation;
  }
}
