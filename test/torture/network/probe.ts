// A probe: a client that puts one value after the other, and records when it was served.
import { setTimeout as delay } from "node:timers/promises";
import type { Caller } from "../callers/caller.ts";
import type { AcknowledgedWrite } from "../outages.ts";

export interface ProbeOptions {
  readonly name: string;
  readonly value: string;
  /** From the beginning of one put to that of the next, at least. */
  readonly intervalMs: number;
}

export class Probe {
  readonly name: string;
  readonly acknowledged: AcknowledgedWrite[] = [];
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;

  /** Starts at once, and closes the caller when it stops. */
  constructor(caller: Caller, options: ProbeOptions) {
    this.name = options.name;
    this.#running = this.#run(caller, options);
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  async #run(caller: Caller, { value, intervalMs }: ProbeOptions): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const pause = delay(intervalMs, undefined, { signal }).catch(() => {});
      if (await caller.connect()) {
        const sentAt = performance.now();
        const response = await caller.call({ kind: "put", key: "probe", value });
        if (response !== undefined) this.acknowledged.push({ sentAt, at: performance.now() });
      }
      await pause;
    }
    await caller.close();
  }
}
