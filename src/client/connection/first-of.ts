// A staggered race of attempts, as in Happy Eyeballs (RFC 8305): the first success wins.
import { LinkedAbort, onAbort, UNNEEDED } from "../abort.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";
import type { Background } from "../within.ts";

/** A result that must be destroyed if it loses the race. */
export interface Destroyable {
  destroy(): void;
}

export type Try<T> = (signal: AbortSignal) => Promise<T>;

/**
 * Starts the next attempt when the previous one has failed, or has run for `delayMs`. Resolves with the first result;
 * the other attempts are aborted, and their late results destroyed. If all fail or the signal is aborted, rejects with
 * an AggregateError whose errors are indexed like `tries`.
 */
export function firstOf<T extends Destroyable>(
  tries: readonly Try<T>[],
  { delayMs, signal, isBackground }: Background & { readonly delayMs: number; readonly signal: AbortSignal },
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  // Aborted as soon as the outcome is decided, which cancels the remaining attempts.
  const race = new LinkedAbort([signal]);
  const errors: unknown[] = [];
  let started = 0;
  let failed = 0;
  let timer: NodeJS.Timeout | undefined;

  const startNext = (): void => {
    clearTimeout(timer);
    const index = started;
    const attempt = tries[index];
    if (attempt === undefined || race.signal.aborted) return;
    started++;
    timer = setTimeout(startNext, delayMs);
    if (isBackground) timer.unref();
    attempt(race.signal).then(onSuccess, (error: unknown) => {
      errors[index] = error;
      failed++;
      if (failed === tries.length) giveUp();
      else startNext();
    });
  };
  const onSuccess = (result: T): void => {
    if (race.signal.aborted) result.destroy();
    else end(() => resolve(result));
  };
  const end = (settle: () => void): void => {
    clearTimeout(timer);
    settle();
    race.abort(UNNEEDED);
  };
  const giveUp = (): void => end(() => reject(new AggregateError(errors)));
  onAbort(race.signal, giveUp);
  if (signal.aborted || tries.length === 0) giveUp();
  else startNext();
  return promise;
}
