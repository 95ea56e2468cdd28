// A queue that spreads a burst of callbacks over several event loop iterations.
//
// A lost connection fails all its streams at once. Notifying 10,000 watchers takes half a second, and much longer on a
// busy machine. Timers and sockets are served between the batches, so a lease that falls due is renewed in time.
import { setImmediate } from "../real-time.ts";

const CALLBACKS_PER_BATCH = 256;

export class SpreadQueue {
  /** The pending callbacks. One batch runs per event loop iteration. */
  readonly #batches: (() => void)[][] = [];

  /** Schedules a callback like `setImmediate`, in order, but limits how many run per event loop iteration. */
  add(callback: () => void): void {
    const last = this.#batches.at(-1);
    if (last !== undefined && last.length < CALLBACKS_PER_BATCH) {
      last.push(callback);
      return;
    }
    const isIdle = this.#batches.length === 0;
    if (isIdle) setImmediate(() => this.#scheduleBatch());
    this.#batches.push([callback]);
  }

  #scheduleBatch(): void {
    const batch = this.#batches.shift() ?? []; // never undefined: this method is scheduled once per batch
    if (this.#batches.length > 0) setImmediate(() => this.#scheduleBatch());
    // Each callback gets its own immediate, so that an exception does not prevent the others from running.
    for (const callback of batch) setImmediate(callback);
  }
}
