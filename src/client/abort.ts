// Abort listeners that scale to thousands of waiters on one signal.
//
// Node keeps the listeners of a signal in a list, and walks it to add or remove one: 10,000 waiters cost 100 million
// steps. `AbortSignal.any` walks all dependent signals whenever one of them is collected. So a signal gets a single
// listener here, and its waiters are kept in a set.
import { RpcError } from "../protocol/etcd/index.ts";

/**
 * The abort reason for work that is no longer needed. It is shared because `abort()` without a reason creates a new
 * error, with a stack trace, on every call.
 */
export const UNNEEDED = new DOMException("This operation was aborted", "AbortError");

/** The callbacks that wait for one signal. `notify` is registered on the signal while the set is not empty. */
class Waiters extends Set<() => void> {
  readonly notify = (): void => {
    for (const waiter of this) waiter();
  };
}

const waitersBySignal = new WeakMap<AbortSignal, Waiters>();

/**
 * Calls `listener` when `signal` is aborted, and returns a function that removes the listener. Adding and removing take
 * constant time. As with `addEventListener`, the listener is not called if the signal is already aborted, and is
 * registered at most once per signal. The listener must not throw.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const waiters = waitersBySignal.get(signal) ?? new Waiters();
  if (waiters.size === 0) {
    waitersBySignal.set(signal, waiters);
    signal.addEventListener("abort", waiters.notify);
  }
  waiters.add(listener);
  return () => {
    if (waiters.delete(listener) && waiters.size === 0) signal.removeEventListener("abort", waiters.notify);
  };
}

type Iteration<T> = AsyncGenerator<T, void, undefined>;

/**
 * Calls `stop` as soon as a consumer leaves the generator. A generator's own `return` and `throw` wait behind a pending
 * `next`, so a cancelled stream would stay open until its next item.
 */
export function stopOnLeave<T>(generator: Iteration<T>, stop: () => void): Iteration<T> {
  for (const name of ["return", "throw"] as const) {
    const leave = generator[name].bind(generator);
    generator[name] = (value: undefined) => {
      stop();
      return leave(value);
    };
  }
  return generator;
}

/** Runs `generate` with a signal that follows `signal`, and is also aborted when the consumer leaves. */
export function abortOnLeave<T>(
  signal: AbortSignal | undefined,
  generate: (signal: AbortSignal) => Iteration<T>,
): Iteration<T> {
  let end: LinkedAbort | undefined;
  let hasLeft = false;
  async function* run(): Iteration<T> {
    end = new LinkedAbort([signal]);
    try {
      yield* generate(end.signal);
    } catch (error) {
      // A `next` that was pending when the consumer left ends normally.
      if (!(hasLeft && error instanceof RpcError && error.code === "cancelled")) throw error;
    } finally {
      end.unlink();
    }
  }
  return stopOnLeave(run(), () => {
    hasLeft = true;
    end?.abort(UNNEEDED);
  });
}

/** Patches `aborted`, `reason` and `throwIfAborted` to call `check` first, so that `check` can abort the signal. */
export function checkBeforeReads(signal: AbortSignal, check: () => void): void {
  for (const name of ["aborted", "reason"]) {
    const get = (): unknown => {
      check();
      // Call the original getter. Reading the property would call this function again.
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get });
  }
  Object.defineProperty(signal, "throwIfAborted", {
    value: () => {
      if (signal.aborted) throw signal.reason;
    },
  });
}

/**
 * An abort controller that also aborts when any of its source signals does, with that source's reason. Disposing of the
 * controller aborts its signal.
 */
export class LinkedAbort implements Disposable {
  readonly #controller = new AbortController();
  readonly #unlinks: readonly (() => void)[] = [];

  constructor(signals: readonly (AbortSignal | undefined)[]) {
    // JavaScript callers may pass null for "no signal".
    const sources = signals.filter((signal) => signal !== undefined && signal !== null);
    const aborted = sources.find((source) => source.aborted);
    if (aborted !== undefined) this.abort(aborted.reason);
    else this.#unlinks = sources.map((source) => onAbort(source, () => this.abort(source.reason)));
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Stops following the sources, without aborting. */
  unlink(): void {
    for (const unlink of this.#unlinks) unlink();
  }

  abort(reason?: unknown): void {
    this.unlink();
    this.#controller.abort(reason);
  }

  [Symbol.dispose](): void {
    this.abort(UNNEEDED);
  }
}
