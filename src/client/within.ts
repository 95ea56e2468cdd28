// Timeouts for promises and for pending responses.
import { onAbort } from "./abort.ts";
import { clearTimeout, performance, setImmediate, setTimeout } from "./real-time.ts";

/** The maximum delay of a timer. Node replaces a longer one with 1 ms. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

export interface Background {
  /** If true, the timers and sockets of this work do not keep the process alive. */
  readonly isBackground?: boolean | undefined;
}

interface WaitOptions extends Background {
  readonly timeMs: number;
  readonly signals: readonly (AbortSignal | undefined)[];
}

/**
 * Waits for `promise`, but resolves with undefined as soon as a signal is aborted or the deadline `timeMs` (a
 * `performance.now` timestamp) is reached. If `promise` is undefined, this is a cancellable sleep.
 */
export function within<T>(
  promise: Promise<T> | undefined,
  { timeMs, signals, isBackground }: WaitOptions,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      for (const stopListening of listeners) stopListening?.();
      settle();
    };
    const giveUp = (): void => end(() => resolve(undefined));
    const leftMs = Math.ceil(timeMs - performance.now()) + 1; // timers may fire 1 ms early
    // A deadline that is too distant for a timer, such as Infinity, is treated as no deadline.
    const timer = leftMs > TIMER_MS_MAX ? undefined : setTimeout(giveUp, Math.max(0, leftMs));
    if (isBackground) timer?.unref();
    const listeners = signals.map((signal) => signal && onAbort(signal, giveUp));
    promise?.then(
      (value) => end(() => resolve(value)),
      (error: unknown) => end(() => reject(error)),
    );
    if (signals.some((signal) => signal?.aborted === true)) giveUp();
  });
}

/**
 * Starts a timeout for a response, and returns a function that cancels it. Calls `onTimeout` if it expires first.
 * After an event-loop stall, the response may already be in the socket, so `setImmediate` lets Node poll for I/O before
 * the timeout is reported.
 */
export function startResponseTimer(timeoutMs: number, onTimeout: () => void, options?: Background): () => void {
  let isCancelled = false;
  const expire = (): void => {
    if (!isCancelled) onTimeout();
  };
  const timer = setTimeout(() => setImmediate(expire), Math.min(timeoutMs, TIMER_MS_MAX));
  if (options?.isBackground) timer.unref();
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

/**
 * Gives work a grace period after a cancellation. `signal` aborts `delayMs` after the source, unless disposed first.
 */
export class DelayedAbort implements Disposable {
  /** The delayed signal, or undefined if there is no source signal. */
  readonly signal: AbortSignal | undefined;
  /** Removes the listener from the source or, once the source has aborted, cancels the timer. */
  #cancel: (() => void) | undefined;

  /** If `source` is aborted already, the delay counts from now. */
  constructor(source: AbortSignal | undefined, delayMs: number) {
    if (!source) return;
    const controller = new AbortController();
    this.signal = controller.signal;
    const start = (): void => {
      this.#cancel = startResponseTimer(delayMs, () => controller.abort(source.reason));
    };
    if (source.aborted) start();
    else this.#cancel = onAbort(source, start);
  }

  [Symbol.dispose](): void {
    this.#cancel?.();
  }
}
