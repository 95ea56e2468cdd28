// The torture test's watchers. Each watches all keys from the first revision, fails over between members, and records
// every event.
import { setTimeout as delay } from "node:timers/promises";
import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { Channel } from "../support/wire/channel.ts";
import type { Message } from "../support/wire/messages.ts";
import { decode, encode } from "../support/wire/protobuf.ts";
import { WATCH_PATH } from "../support/wire/rpcs.ts";
import { CONNECT } from "./connection.ts";

/** Revisions that a watcher skipped: it tried to resume at `from`, but the store was compacted at `to`. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** A stream is abandoned after this much silence, because its member may be paused or partitioned. */
const SILENCE_MS = 4000;
/** How long a deliberately lagging watcher stays connected between its pauses. */
const CONNECTED_MS = 1000;

/** A watcher that resumes at the next revision whenever its stream ends. */
export class Watcher {
  readonly events: SeenEvent[] = [];
  /** When each revision was first received, in ms. */
  readonly seenAt = new Map<number, number>();
  readonly gaps: Gap[] = [];
  readonly #urls: readonly string[];
  #member: number;
  #stopped = false;
  #streams = 0;
  #heardAt = 0;
  #ended: Promise<void> | undefined;
  readonly #nextPauseMs: (() => number) | undefined;
  #skipsPauses = false;
  #next = 2;

  /**
   * Starts with the member at index `member` in `urls`. If `nextPauseMs` is given, the watcher regularly disconnects
   * for that long, so that it can fall behind a compaction.
   */
  constructor(urls: readonly string[], member: number, nextPauseMs?: () => number) {
    this.#urls = urls;
    this.#nextPauseMs = nextPauseMs;
    this.#member = member % urls.length;
  }

  /** The number of streams that the watcher has opened. */
  get streams(): number {
    return this.#streams;
  }

  /** The revision of the last received event. Initially 1, which has no events. */
  get revision(): number {
    return this.events.at(-1)?.revision ?? 1;
  }

  start(): void {
    this.#ended = this.#run();
  }

  /** Waits until the watcher has received `revision`. It no longer pauses afterwards. Returns false on timeout. */
  async catchUp(revision: number, timeoutMs: number): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    this.#skipsPauses = true;
    while (this.revision < revision && performance.now() < deadline) await delay(20);
    await delay(100); // give unexpected extra events time to arrive
    return this.revision >= revision;
  }

  async stop(): Promise<void> {
    this.#skipsPauses = true;
    this.#stopped = true;
    await this.#ended;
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
      const until = performance.now() + (this.#nextPauseMs?.() ?? 0);
      if (!this.#stopped) await delay(50);
      while (!this.#skipsPauses && performance.now() < until) await delay(50);
    }
  }

  async #follow(channel: Channel): Promise<void> {
    let hasEnded = false;
    this.#heardAt = performance.now();
    const openedAt = this.#heardAt;
    const isTime = (now: number): boolean =>
      this.#nextPauseMs !== undefined && !this.#skipsPauses && now - openedAt > CONNECTED_MS;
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
    hasEnded = true; // ignore late events, because the next stream delivers them again
    stream.cancel();
  }

  #note(event: SeenEvent): void {
    this.events.push(event);
    this.#next = event.revision + 1;
    if (!this.seenAt.has(event.revision)) this.seenAt.set(event.revision, performance.now());
  }

  /** Records a gap and resumes after the compacted revision, because etcd 3.4 drops that revision's deletions. */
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
