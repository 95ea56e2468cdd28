// A simulated process over all its lives. Like a supervisor, it starts a new host whenever no reason to be down is left.
import type { Prng } from "../../base/index.ts";
import { Host, type HostKind, type HostMachine } from "./host.ts";
import type { RunTimeline } from "./timeline.ts";

export interface ProcessDefinition {
  readonly name: string;
  readonly kind: HostKind;
  /** The first event of each life. */
  readonly boot?: (host: Host) => void;
  /** Applies a crash to the machine's disk, and returns whether the machine has lost its power. */
  readonly damage?: (random: Prng) => boolean;
}

const APP_START_MS_MAX = 10;

export class VirtualProcess implements HostMachine {
  readonly name: string;
  readonly kind: HostKind;
  readonly damage: ProcessDefinition["damage"];
  wallOffsetMs = 0;
  readonly #timeline: RunTimeline;
  readonly #boot: ProcessDefinition["boot"];
  #host: Host;
  #lives = 0;
  /** The number of reasons to be down. */
  #holds = 0;

  /** Boots in a later event. */
  constructor(timeline: RunTimeline, { name, kind, boot, damage }: ProcessDefinition) {
    this.name = name;
    this.kind = kind;
    this.damage = damage;
    this.#timeline = timeline;
    this.#boot = boot;
    this.#host = this.#start();
  }

  /** The latest life, which may have ended. */
  get host(): Host {
    return this.#host;
  }

  /** Kills the process, and keeps it down until the result is called. */
  holdDown(detail: string): () => void {
    const replica = this.name;
    if (this.#holds++ === 0) {
      this.#timeline.emit((at) => ({ type: "kill", at, replica, detail }));
      this.#host.kill();
    }
    return () => {
      if (--this.#holds > 0) return;
      this.#timeline.emit((at) => ({ type: "restart", at, replica }));
      this.#host = this.#start();
    };
  }

  #start(): Host {
    const host = new Host(this, this.#timeline, this.#lives++);
    // Apps start in an order that the seed chooses.
    host.after(this.kind === "app" ? host.random.float() * APP_START_MS_MAX : 0, () => this.#boot?.(host));
    return host;
  }
}
