// Periodic callbacks that share their timers.
//
// Requests that are sent in the same event loop iteration share a packet, and so do their responses. If each watcher
// had its own timer for progress requests, 10,000 idle watchers would wake the client and the server 2,500 times per
// second.
import { clearInterval, setInterval } from "./real-time.ts";

/** Limits the work of one timer. */
const CALLBACKS_PER_TIMER = 256;

interface Batch {
  readonly timer: NodeJS.Timeout;
  readonly callbacks: Set<() => void>;
}

export class SharedIntervals {
  /** Maps each period, in milliseconds, to the batch that new callbacks join. */
  readonly #newest = new Map<number, Batch>();

  /**
   * Calls `callback` every `periodMs`, and returns a function that stops the calls. The first call may come early,
   * because the shared timer may already be running. The timer does not keep the process alive.
   */
  add(callback: () => void, periodMs: number): () => void {
    const { timer, callbacks } = this.#batchFor(periodMs);
    callbacks.add(callback);
    return () => {
      if (callbacks.delete(callback) && callbacks.size === 0) clearInterval(timer);
    };
  }

  #batchFor(periodMs: number): Batch {
    const newest = this.#newest.get(periodMs);
    // The timer of an empty batch has been cleared.
    if (newest && newest.callbacks.size > 0 && newest.callbacks.size < CALLBACKS_PER_TIMER) return newest;
    const callbacks = new Set<() => void>();
    const timer = setInterval(() => {
      for (const callback of callbacks) callback();
    }, periodMs).unref();
    const batch = { timer, callbacks };
    this.#newest.set(periodMs, batch);
    return batch;
  }
}
