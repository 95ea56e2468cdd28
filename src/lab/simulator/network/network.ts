// The simulated network. It delivers messages late, out of order, twice or never.

import type { CoverageCounter } from "../coverage.ts";
import type { EventQueue } from "../event-queue.ts";
import { type Choices, type EndpointNames, linkNumber } from "../faults/choices.ts";

/** Why a message does not arrive. */
export type LossReason = "loss" | "partition";

/** Observes the fate of each message. */
export interface NetworkObserver<Message> {
  /** Called when the message arrives. */
  delivered(message: Message, sent: Envelope): void;
  dropped(message: Message, sent: Envelope, reason: LossReason): void;
}

/** A message in flight. */
export interface Envelope {
  readonly from: number;
  readonly to: number;
  /** Which of the sender's processes sent it, counted from 1. */
  readonly startCount: number;
  /** Unique within the run, from 1 on. */
  readonly id: number;
}

/** The remaining delay of a released message. The odd value avoids ties with other events. */
export const RELEASED_AFTER_MS = 1.0037;

interface HeldMessage {
  /** Delivers the message, unless it has already arrived. */
  readonly release: () => void;
}

export class SimulatedNetwork<Message extends { readonly type: string }> {
  readonly #names: EndpointNames;
  /** Endpoints with lower numbers are replicas, the others clients. */
  readonly #replicas: number;
  readonly #queue: EventQueue;
  readonly #choices: Choices;
  readonly #coverage: CoverageCounter;
  readonly #observer: NetworkObserver<Message>;
  /** Messages sent so far, by link. */
  readonly #sent: Int32Array;
  /** For each link, 1 if it is cut. */
  readonly #cut: Uint8Array;
  /** Until when a link is clogged. */
  readonly #cloggedUntil: Float64Array;
  #held: HeldMessage[] = [];
  #lastId = 0;
  /** Messages up to this id are dropped if they arrive after `#lateAfter`. */
  #lastBeforeHealing = 0;
  #lateAfter = Number.POSITIVE_INFINITY;

  constructor(options: {
    names: EndpointNames;
    replicas: number;
    queue: EventQueue;
    choices: Choices;
    coverage: CoverageCounter;
    observer: NetworkObserver<Message>;
  }) {
    this.#names = options.names;
    this.#replicas = options.replicas;
    this.#queue = options.queue;
    this.#choices = options.choices;
    this.#coverage = options.coverage;
    this.#observer = options.observer;
    const links = options.names.length ** 2;
    this.#sent = new Int32Array(links);
    this.#cut = new Uint8Array(links);
    this.#cloggedUntil = new Float64Array(links);
  }

  /** Numbers a message that is about to be sent. */
  newId(): number {
    return ++this.#lastId;
  }

  send(
    message: Message,
    { from, to, startCount = 1, id = this.newId() }: Pick<Envelope, "from" | "to"> & Partial<Envelope>,
  ): void {
    const link = from * this.#names.length + to;
    const sent: Envelope = { from, to, startCount, id };
    const n = (this.#sent[link] ?? 0) + 1;
    this.#sent[link] = n;
    const arrivals = this.#dropClientDuplicates(sent, this.#choices.arrivals(link, n, message.type));
    if (this.#cut[link] === 1) {
      this.#observer.dropped(message, sent, "partition");
      return;
    }
    if (arrivals.length === 0) {
      this.#coverage.increment("messages lost");
      this.#observer.dropped(message, sent, "loss");
      return;
    }
    if (arrivals.length > 1) this.#coverage.increment("messages doubled");
    const clogged = (this.#cloggedUntil[link] ?? 0) - this.#queue.now;
    if (this.#choices.isHeld) this.#hold(message, { sent, link, n, clogged, delay: arrivals[0] ?? 0 });
    else for (const delay of arrivals) this.#scheduleArrival(message, sent, Math.max(delay, clogged));
  }

  /** Cuts exactly these links. Messages in flight on them are lost too. */
  partition(cut: readonly string[]): void {
    this.#cut.fill(0);
    for (const link of cut) {
      const number = linkNumber(this.#names, link);
      if (number !== undefined) this.#cut[number] = 1;
    }
  }

  clog(link: string, ms: number): void {
    const number = linkNumber(this.#names, link);
    if (number !== undefined) this.#cloggedUntil[number] = this.#queue.now + ms;
  }

  /** Ends all clogs, and all cuts but `cut`. Messages in flight arrive within `withinMs`, or never. */
  heal(cut: readonly string[], withinMs: number): void {
    this.#cloggedUntil.fill(0);
    this.partition(cut);
    this.#lastBeforeHealing = this.#lastId;
    this.#lateAfter = this.#queue.now + withinMs;
  }

  /**
   * Releases the held messages, which then arrive within `RELEASED_AFTER_MS`. Called when the leader changes or is
   * about to be cut off.
   */
  releaseHeld(): void {
    const held = this.#held;
    this.#held = [];
    for (const { release } of held) release();
  }

  /** Clients use connections, which never duplicate a message. */
  #dropClientDuplicates({ from, to }: Envelope, arrivals: readonly number[]): readonly number[] {
    const doubled = arrivals.length > 1 && (from >= this.#replicas || to >= this.#replicas);
    return doubled ? arrivals.slice(0, 1) : arrivals;
  }

  #scheduleArrival(message: Message, sent: Envelope, delay: number): void {
    this.#queue.after(delay, () => this.#arrive(message, sent));
  }

  #arrive(message: Message, sent: Envelope): void {
    if (this.#cut[sent.from * this.#names.length + sent.to] === 1) this.#observer.dropped(message, sent, "partition");
    else if (this.#queue.now > this.#lateAfter && sent.id <= this.#lastBeforeHealing) {
      this.#observer.dropped(message, sent, "loss");
    } else this.#observer.delivered(message, sent);
  }

  #hold(
    message: Message,
    { sent, link, n, clogged, delay }: { sent: Envelope; link: number; n: number; clogged: number; delay: number },
  ): void {
    this.#coverage.increment("messages held");
    const sentAt = this.#queue.now;
    let waiting = true;
    const arrive = () => {
      if (!waiting) return;
      waiting = false;
      this.#arrive(message, sent);
    };
    const due = sentAt + Math.max(delay, clogged);
    const release = () => {
      // Computed relative to `sentAt`, as a replay does, so that both round to the same time.
      const arrivesAfter = Math.max(this.#queue.now - sentAt, clogged) + RELEASED_AFTER_MS;
      if (!waiting || sentAt + arrivesAfter >= due) return;
      this.#coverage.increment("held messages released by a change of leader");
      this.#choices.released(link, n, arrivesAfter);
      this.#queue.at(sentAt + arrivesAfter, arrive);
    };
    this.#held.push({ release });
    this.#queue.after(Math.max(delay, clogged), arrive);
  }
}
