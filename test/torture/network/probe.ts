// An availability probe: a client that writes continuously and records when each write is acknowledged.
import { setTimeout as delay } from "node:timers/promises";
import type { Caller } from "../callers/caller.ts";
import type { AcknowledgedWrite } from "../outages.ts";

export interface ProbeOptions {
  readonly name: string;
  readonly value: string;
  /** The minimum time between the starts of two puts. */
  readonly intervalMs: number;
}

export class Probe {
  readonly name: string;
  readonly acknowledged: AcknowledgedWrite[] = [];
  readonly #stopped = new AbortController();
  readonly #running: Promise<void>;

  /** Starts writing immediately. The probe closes `caller` when it stops. */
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
