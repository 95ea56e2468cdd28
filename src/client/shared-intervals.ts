// Periodic callbacks that share their timers.
//
// Requests that are sent in one turn share a packet, and so do their answers. With a timer each, 10,000 quiet watchers
// would wake the program and its member 2,500 times per second.
import { clearInterval, setInterval } from "./real-time.ts";

/** Limits the work of one timer. */
const CALLBACKS_PER_TIMER = 256;

interface Batch {
  readonly timer: NodeJS.Timeout;
  readonly callbacks: Set<() => void>;
}

export class SharedIntervals {
  /** The batch that new callbacks join, by its period in ms. */
  readonly #newest = new Map<number, Batch>();

  /**
   * Calls `callback` every `periodMs`, until the result is called. The first call may come earlier. Doesn't keep the
   * process alive.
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
