// Watchers under fire: each follows everything from the first revision on, from one member after the other, and keeps
// what it was told.
import { setTimeout as delay } from "node:timers/promises";
import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { Channel } from "../support/wire/channel.ts";
import type { Message } from "../support/wire/messages.ts";
import { decode, encode } from "../support/wire/protobuf.ts";
import { WATCH_PATH } from "../support/wire/rpcs.ts";
import { CONNECT } from "./connection.ts";

/**
 * A watcher that fell behind was told that everything before revision `to` may be lost to it; it was to go on from
 * `from`.
 */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** A stream that is silent for so long is given up: its member may be stopped or cut off. */
const SILENCE_MS = 4000;
/** So long does one that naps watch before it does. */
const AWAKE_MS = 1000;

/** A watcher that begins again, at the next revision, whenever its stream ends. */
export class Watcher {
  readonly events: SeenEvent[] = [];
  /** When it was told first of each revision, in ms. */
  readonly seenAt = new Map<number, number>();
  readonly gaps: Gap[] = [];
  readonly #urls: readonly string[];
  #member: number;
  #stopped = false;
  #streams = 0;
  #heardAt = 0;
  #ended: Promise<void> | undefined;
  readonly #nap: (() => number) | undefined;
  #isAwake = false;
  #next = 2;

  /**
   * Begins with the member at `member` in `urls`. With `nap` it now and then does not watch, for so many ms, and does
   * not mind that the history is compacted in the meantime.
   */
  constructor(urls: readonly string[], member: number, nap?: () => number) {
    this.#urls = urls;
    this.#nap = nap;
    this.#member = member % urls.length;
  }

  /** How many streams it took. */
  get streams(): number {
    return this.#streams;
  }

  /** The newest revision that it was told of; 1 at first, which has no events. */
  get revision(): number {
    return this.events.at(-1)?.revision ?? 1;
  }

  start(): void {
    this.#ended = this.#run();
  }

  /** Waits until it was told of `revision`, and stops; false when that does not happen in time. */
  async stopAt(revision: number, timeoutMs: number): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    this.#isAwake = true;
    while (this.revision < revision && performance.now() < deadline) await delay(20);
    await delay(100); // what should not come would come now
    this.#stopped = true;
    await this.#ended;
    return this.revision >= revision;
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const channel = await Channel.connect(this.#urls[this.#member] ?? "", CONNECT).catch(() => undefined);
      if (channel !== undefined) {
        this.#streams++;
        await this.#follow(channel);
        channel.close();
      }
      this.#member = (this.#member + 1) % this.#urls.length;
      const until = performance.now() + (this.#nap?.() ?? 0);
      if (!this.#stopped) await delay(50);
      while (!this.#isAwake && performance.now() < until) await delay(50);
    }
  }

  async #follow(channel: Channel): Promise<void> {
    let hasEnded = false;
    this.#heardAt = performance.now();
    const openedAt = this.#heardAt;
    const isTime = (now: number): boolean => this.#nap !== undefined && !this.#isAwake && now - openedAt > AWAKE_MS;
    const stream = channel.stream(WATCH_PATH, {
      onMessage: (bytes) => {
        if (hasEnded) return;
        this.#heardAt = performance.now();
        const response = decode("WatchResponse", bytes);
        if (response.canceled === true) hasEnded = true;
        this.#noteGap(Number(response.compact_revision ?? 0));
        for (const event of response.events ?? []) this.#note(seenEvent(event));
      },
      onEnd: () => {
        hasEnded = true;
      },
    });
    stream.send(encode("WatchRequest", { create_request: { key: "\0", range_end: "\0", start_revision: this.#next } }));
    for (let now = openedAt; !hasEnded && !this.#stopped && !isTime(now); now = performance.now()) {
      if (now - this.#heardAt >= SILENCE_MS) break;
      await delay(20);
    }
    hasEnded = true; // what still comes on this stream comes on the next
    stream.cancel();
  }

  #note(event: SeenEvent): void {
    this.events.push(event);
    this.#next = event.revision + 1;
    if (!this.seenAt.has(event.revision)) this.seenAt.set(event.revision, performance.now());
  }

  /** Goes on after the compacted revision: etcd 3.4 has lost the deletions of that one. */
  #noteGap(compacted: number): void {
    if (compacted === 0) return;
    this.gaps.push({ from: this.#next, to: compacted });
    this.#next = Math.max(this.#next, compacted + 1);
  }
}

function seenEvent({ type, kv }: Message<"Event">): SeenEvent {
  return {
    revision: Number(kv?.mod_revision ?? 0),
    type: (type ?? 0) === 0 ? "put" : "delete",
    key: kv?.key ?? "",
    value: kv?.value ?? "",
  };
}
