// Repeatedly compacts the store, but never past the watchers that must receive every event.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../src/base/index.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import { Connection } from "./connection.ts";

export interface CompactorOptions {
  readonly urls: readonly string[];
  readonly prng: Prng;
  readonly timeoutMs: number;
  /** The newest revision that may be compacted now. */
  readonly allowed: () => number;
}

const PAUSE_MS = 400;

/** A background client that sends Compact requests. */
export class Compactor {
  readonly #options: CompactorOptions;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;
  #asked = 0;
  #acknowledged = 0;

  constructor(options: CompactorOptions) {
    this.#options = options;
  }

  /** The highest revision for which a compaction was requested, or 0. That request may not have succeeded. */
  get asked(): number {
    return this.#asked;
  }

  /** How many compactions were acknowledged. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  start(): void {
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    const { urls, prng, timeoutMs, allowed } = this.#options;
    const connection = new Connection(urls, 0);
    while (!this.#stopped) {
      await delay(PAUSE_MS);
      const revision = allowed() - prng.integer({ from: 0, to: 20 });
      const channel = await connection.channel();
      if (channel === undefined || revision <= this.#asked) continue;
      this.#asked = revision;
      const answer = await callRpc(channel, "Compact", { revision }, { timeoutMs });
      if (answer.ok) this.#acknowledged++;
      else connection.next();
    }
    connection.close();
  }
}
