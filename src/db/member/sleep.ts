// Equivalents of node:timers/promises that use an injected clock, so that they also work in simulated time.
import type { Clock } from "../../base/index.ts";

/** Resolves after `ms`, or as soon as `signal` aborts. It never rejects, and leaves no timer behind. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = clock.after(ms, wake);
    signal?.addEventListener("abort", wake);
  });
}

/** Yields to the event loop like `setImmediate`: resolves after the events that have already arrived are handled. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.nextTurn(resolve));
}
