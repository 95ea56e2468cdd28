// Injects process faults, numbers them so that shrinking can omit them, and generates the random faults for `chaos`.
import { type Prng, unreachable } from "../../base/index.ts";
import { partitionEvent } from "../simulator/index.ts";
import type { LinkFilter, VirtualNetwork } from "./network.ts";
import type { VirtualProcess } from "./process.ts";
import type { Fault, FaultKind } from "./simulation/index.ts";

/** "partition" cuts a member off from its peers, while clients still reach it. */
export type RunFaultKind = FaultKind | "partition";

export interface RunFault extends Omit<Fault, "kind"> {
  readonly kind: RunFaultKind;
}

/** A fault that shrinking may leave out. */
export interface NumberedFault extends RunFault {
  /** Its position among the scheduled faults of its run, from 0. */
  readonly number: number;
  readonly atMs: number;
}

export const FAULT_KINDS: readonly FaultKind[] = ["pause", "crash", "isolate", "clock"];

/** `chaos` generates at most one fault per interval of this length, on average. */
const MS_PER_FAULT = 4000;
/** Fault durations range from less than a heartbeat interval to more than a typical TTL. */
const DURATION_MS = { from: 100, to: 30_000 };
const APP_SHARE = 0.6;

function describeFault({ kind, target, ms }: RunFault): string {
  if (kind !== "clock") return `${kind} ${target} for ${ms} ms`;
  return `clock of ${target} ${ms < 0 ? "behind" : "ahead"} by ${Math.abs(ms)} ms, for as long`;
}

interface ChaosOptions {
  readonly ms: number;
  readonly kinds: readonly RunFaultKind[];
  readonly apps: readonly string[];
  readonly members: readonly string[];
}

/**
 * Generates random faults that end within `ms`. Each seed uses a random subset of the fault kinds, because a bug that
 * needs two pauses would rarely be triggered if all kinds were always mixed.
 */
export function generateFaults(
  random: Prng,
  { ms, kinds, apps, members }: ChaosOptions,
): { fault: RunFault; inMs: number }[] {
  const lastMs = Math.floor(ms) - 1;
  if (lastMs < 1 || kinds.length === 0) return [];
  const chosen = random.shuffle(kinds).slice(0, random.integer({ from: 1, to: kinds.length }));
  return Array.from({ length: random.integer({ from: 1, to: Math.ceil(ms / MS_PER_FAULT) }) }, () => {
    const kind = random.pick(chosen);
    const hitsApp = apps.length > 0 && kind !== "partition" && (kind === "clock" || random.chance(APP_SHARE));
    const target = random.pick(hitsApp ? apps : members);
    const inMs = random.integer({ from: 0, to: lastMs - 1 });
    const durationMs = randomDuration(random, DURATION_MS);
    const sign = kind === "clock" && random.chance(0.5) ? -1 : 1;
    return { fault: { kind, target, ms: sign * Math.min(durationMs, lastMs - inMs) }, inMs };
  });
}

/** Returns a log-uniform random duration in whole milliseconds. */
export function randomDuration(random: Prng, { from, to }: { readonly from: number; readonly to: number }): number {
  return Math.round(from * (to / from) ** random.float());
}

export class ProcessFaults {
  /** The scheduled faults that have begun, in that order. */
  readonly startedFaults: NumberedFault[] = [];
  /** Scheduled faults that are due before this time are dropped. */
  suppressUntilMs = 0;
  /** Called when a fault begins. */
  observer: ((fault: RunFault) => void) | undefined;
  readonly #network: VirtualNetwork;
  readonly #processes: ReadonlyMap<string, VirtualProcess>;
  readonly #skipped: ReadonlySet<number>;
  #scheduled = 0;

  constructor(network: VirtualNetwork, processes: ReadonlyMap<string, VirtualProcess>, skipped: ReadonlySet<number>) {
    this.#network = network;
    this.#processes = processes;
    this.#skipped = skipped;
  }

  /** The number of calls of `schedule`. */
  get scheduled(): number {
    return this.#scheduled;
  }

  schedule(fault: RunFault, inMs: number): void {
    const { queue } = this.#network.timeline;
    this.#requireTarget(fault);
    const number = this.#scheduled++;
    if (this.#skipped.has(number)) return;
    queue.after(inMs, () => {
      if (queue.now < this.suppressUntilMs) return;
      this.startedFaults.push({ ...fault, number, atMs: queue.now });
      this.inject(fault);
    });
  }

  inject(fault: RunFault): void {
    const { timeline } = this.#network;
    const target = this.#requireTarget(fault);
    const text = describeFault(fault);
    timeline.addToHash(text);
    this.observer?.(fault);
    timeline.emit((at) => ({ type: "annotation", at, text, topic: "fault", replica: target.name }));
    timeline.queue.after(Math.abs(fault.ms), this.#begin(fault, target));
  }

  /** Returns the function that ends the fault. */
  #begin({ kind, ms }: RunFault, target: VirtualProcess): () => void {
    switch (kind) {
      case "pause":
        return target.incarnation.pause();
      case "crash":
        return this.#crash(target);
      case "isolate":
        return this.cut(isolating(target));
      case "partition":
        return this.cut((one, other) => isolating(target)(one, other) && this.#isMember(one) && this.#isMember(other));
      case "clock":
        this.shiftClock(target, ms);
        return () => this.shiftClock(target, -ms);
      default:
        return unreachable(kind);
    }
  }

  /** Crashes a process. After a power loss, the machine is silent, and its connections are reset only on restart. */
  #crash(target: VirtualProcess): () => void {
    const { timeline } = this.#network;
    const isPowerLost = target.damage?.(timeline.random(`crash/${target.name}/${timeline.queue.now}`)) === true;
    const restart = target.holdDown(isPowerLost ? "power loss" : "kill -9");
    const reconnect = isPowerLost ? this.#network.cut(isolating(target)) : undefined;
    return () => {
      reconnect?.();
      restart();
    };
  }

  /** Cuts network links and records that in the trace. Returns a function that restores them. */
  cut(separates: LinkFilter): () => void {
    const heal = this.#network.cut(separates);
    this.#traceCuts();
    return () => {
      heal();
      this.#traceCuts();
    };
  }

  #traceCuts(): void {
    this.#network.timeline.emit((at) => {
      const names = [...this.#processes.keys()];
      const cut = names.flatMap((from) =>
        names
          .filter((to) => to !== from && this.#network.cutForMs(from, to) !== undefined)
          .map((to) => `${from}>${to}`),
      );
      return partitionEvent(at, { cut, nodes: names });
    });
  }

  /** Permanently moves a process's wall clock forward, or backward if `jumpMs` is negative. */
  shiftClock(target: VirtualProcess, jumpMs: number): void {
    target.wallOffsetMs += jumpMs;
    this.#network.timeline.emit((at) => ({ type: "clock", at, replica: target.name, jumpMs }));
  }

  #isMember(name: string): boolean {
    return this.#processes.get(name)?.kind === "member";
  }

  #requireTarget({ kind, target }: RunFault): VirtualProcess {
    const found = this.#processes.get(target);
    if (found === undefined || found.kind === "test") {
      const names = [...this.#processes.values()].filter((each) => each.kind !== "test").map(({ name }) => name);
      throw new RangeError(`unknown target ${JSON.stringify(target)} of a fault; the targets are ${names.join(", ")}`);
    }
    if (kind === "crash" && found.kind === "service")
      throw new RangeError(`the service ${target} can't crash, because the test holds its state; pause or isolate it`);
    if (kind === "partition" && found.kind !== "member")
      throw new RangeError(`${target} isn't a member, so it can't be partitioned from its peers`);
    return found;
  }
}

function isolating({ name }: VirtualProcess): LinkFilter {
  return (one, other) => one === name || other === name;
}
