// The network between simulated processes. As with TCP, a connection delivers packets reliably and in order, so cutting
// a link delays its packets instead of dropping them.
import type { Prng } from "../../base/index.ts";
import type { SendEvent } from "../trace/index.ts";
import type { Incarnation } from "./incarnation.ts";
import type { RunTimeline } from "./timeline.ts";

/** Whether packets from one process to another are held. */
export type LinkFilter = (from: string, to: string) => boolean;

/** A message in the trace. A packet may carry several. */
export type PacketLabel = Omit<SendEvent, "type" | "at" | "id" | "from" | "to">;

type Labels = () => readonly PacketLabel[];

const DELAY_MS_MIN = 0.2;
const JITTER_MS = 2;
/** A few packets are much slower. */
const SLOW = { chance: 0.02, jitterMs: 50 };
/** After a cut, packets wait for the next retransmission. */
const RETRANSMIT_MS_MAX = 200;

/** The path from one process to another. */
interface Link {
  readonly from: string;
  readonly to: string;
  readonly random: Prng;
  /** The number of active connection faults on this link, and the time at which the last fault or cut ended. */
  disturbances: number;
  disturbedUntilMs: number;
}

export class VirtualNetwork {
  readonly timeline: RunTimeline;
  /** The active cuts, with their start times. */
  readonly #cuts = new Map<LinkFilter, number>();
  readonly #links = new Map<string, Link>();
  readonly #retriesAfterHeal = new Set<() => void>();
  #packets = 0;

  constructor(timeline: RunTimeline) {
    this.timeline = timeline;
  }

  /** One direction of a new connection. */
  pipe(from: string, to: string): Pipe {
    return new Pipe(this, this.#link(from, to));
  }

  /** Cuts links, and returns a function that restores them. Cuts may overlap. */
  cut(separates: LinkFilter): () => void {
    const { queue } = this.timeline;
    this.#cuts.set(separates, queue.now);
    return () => {
      this.#cuts.delete(separates);
      for (const link of this.#links.values()) if (separates(link.from, link.to)) link.disturbedUntilMs = queue.now;
      const retries = [...this.#retriesAfterHeal];
      this.#retriesAfterHeal.clear();
      for (const retry of retries) retry();
    };
  }

  /** Returns how long a link has been cut, or undefined if it is not cut. */
  cutForMs(from: string, to: string): number | undefined {
    if (this.#cuts.size === 0) return undefined;
    for (const [separates, sinceMs] of this.#cuts) if (separates(from, to)) return this.timeline.queue.now - sinceMs;
    return undefined;
  }

  /** Records the start of a connection fault for `faultFreeSinceMs`. Returns a function that records its end. */
  beginLinkFault(from: string, to: string): () => void {
    const link = this.#link(from, to);
    link.disturbances++;
    return () => {
      link.disturbances--;
      link.disturbedUntilMs = this.timeline.queue.now;
    };
  }

  /** Returns when the last fault between two processes ended, in either direction, or Infinity if one is active. */
  faultFreeSinceMs(one: string, other: string): number {
    const ends = [this.#link(one, other), this.#link(other, one)].map((link) => {
      const hasFault = link.disturbances > 0 || this.cutForMs(link.from, link.to) !== undefined;
      return hasFault ? Number.POSITIVE_INFINITY : link.disturbedUntilMs;
    });
    return Math.max(...ends);
  }

  /** Calls `retry` once, when the next cut ends. */
  onNextHeal(retry: () => void): void {
    this.#retriesAfterHeal.add(retry);
  }

  nextPacketId(): number {
    return ++this.#packets;
  }

  #link(from: string, to: string): Link {
    const name = `link/${from}/${to}`;
    const known = this.#links.get(name);
    if (known !== undefined) return known;
    const random = this.timeline.random(name);
    const link = { from, to, random, disturbances: 0, disturbedUntilMs: Number.NEGATIVE_INFINITY };
    this.#links.set(name, link);
    return link;
  }
}

export class Pipe {
  readonly random: Prng;
  readonly #network: VirtualNetwork;
  readonly #from: string;
  readonly #to: string;
  /** Packets that are blocked by a cut, or queued behind a blocked packet. */
  readonly #held: (() => void)[] = [];
  #lastDueMs = 0;
  #isSevered = false;

  constructor(network: VirtualNetwork, { from, to, random }: Link) {
    this.random = random;
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  /** Sends a packet from a process. The packet is deferred if the process is paused, and dropped if it is dead. */
  sendFrom(sender: Incarnation, arrive: () => void, labels?: Labels): void {
    sender.transmit(() => this.send(arrive, labels));
  }

  /**
   * Sends a packet regardless of the process's state, as the kernel would. `arrive` runs outside any incarnation. A
   * packet without labels does not appear in the trace.
   */
  send(arrive: () => void, labels?: Labels): void {
    const { queue, journal } = this.#network.timeline;
    const packet = labels !== undefined && journal.isTraced ? this.#withTracing(arrive, labels()) : arrive;
    if (this.#isSevered) return;
    const jitterMs = this.random.chance(SLOW.chance) ? SLOW.jitterMs : JITTER_MS;
    this.delay(DELAY_MS_MIN + this.random.float() * jitterMs);
    queue.at(this.#lastDueMs, () => {
      if (this.#held.length === 0 && !this.#isCut) packet();
      else if (this.#held.push(packet) === 1) this.#retransmit();
    });
  }

  /** The time until the last packet that was sent is due. */
  get busyForMs(): number {
    return this.#lastDueMs - this.#network.timeline.queue.now;
  }

  /** Delays subsequent packets until at least `ms` from now. */
  delay(ms: number): void {
    this.#lastDueMs = Math.max(this.#lastDueMs, this.#network.timeline.queue.now + ms);
  }

  /** Drops all subsequent packets. */
  sever(): void {
    this.#isSevered = true;
  }

  get #isCut(): boolean {
    return this.#network.cutForMs(this.#from, this.#to) !== undefined;
  }

  /** Delivers the held packets, one per event, as soon as the link works. */
  #retransmit(): void {
    const { queue } = this.#network.timeline;
    const again = (): void => this.#retransmit();
    if (this.#isCut) return this.#network.onNextHeal(() => queue.after(this.random.float() * RETRANSMIT_MS_MAX, again));
    const packet = this.#held.shift();
    if (this.#held.length > 0) queue.after(0, again);
    packet?.();
  }

  #withTracing(arrive: () => void, labels: readonly PacketLabel[]): () => void {
    const { timeline } = this.#network;
    const route = { from: this.#from, to: this.#to };
    const messages = labels.map((label) => ({ id: this.#network.nextPacketId(), ...route, ...label }));
    for (const message of messages) timeline.emit((at) => ({ type: "send", at, ...message }));
    return () => {
      for (const { id, message } of messages) timeline.emit((at) => ({ type: "deliver", at, id, ...route, message }));
      arrive();
    };
  }
}
