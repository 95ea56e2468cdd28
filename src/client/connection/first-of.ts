// Tries side by side, each a little after the one before: the first that succeeds wins.
import { LinkedAbort } from "../abort.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";

/** Something that must be destroyed when nobody wants it. */
export interface Destroyable {
  destroy(): void;
}

export type Try<T> = (signal: AbortSignal) => Promise<T>;

/**
 * Begins the next try when the last one has failed, or has gone on for `delayMs`. Resolves with the first result; the other tries are aborted,
 * and what they still give is destroyed. Rejects with an AggregateError when all have failed or the signal is aborted: the errors stand at their
 * tries' places.
 */
export function firstOf<T extends Destroyable>(
  tries: readonly Try<T>[],
  { delayMs, signal }: { readonly delayMs: number; readonly signal: AbortSignal },
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const over = new LinkedAbort([signal]);
  const errors: unknown[] = [];
  let begun = 0;
  let failed = 0;
  let timer: NodeJS.Timeout | undefined;

  const next = (): void => {
    clearTimeout(timer);
    const at = begun;
    const attempt = tries[at];
    if (attempt === undefined || over.signal.aborted) return;
    begun++;
    timer = setTimeout(next, delayMs);
    attempt(over.signal).then(won, (error: unknown) => {
      errors[at] = error;
      if (++failed === tries.length) end(() => reject(new AggregateError(errors)));
      else next();
    });
  };
  const won = (result: T): void => {
    if (over.signal.aborted) result.destroy();
    else end(() => resolve(result));
  };
  const end = (settle: () => void): void => {
    clearTimeout(timer);
    signal.removeEventListener("abort", aborted);
    settle();
    over.abort();
  };
  const aborted = (): void => end(() => reject(new AggregateError(errors)));
  if (signal.aborted || tries.length === 0) aborted();
  else {
    signal.addEventListener("abort", aborted, { once: true });
    next();
  }
  return promise;
}
