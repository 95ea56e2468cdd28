// Node's timers in virtual time: the global ones, those of `node:timers` and `node:timers/promises`, and those of
// AbortSignal.
import { AsyncResource } from "node:async_hooks";
import { getEventListeners } from "node:events";
import { inspect, promisify } from "node:util";
import type { Timer } from "../../../base/index.ts";
import { currentIncarnation, type Incarnation, TURN_MS } from "../incarnation.ts";
import type { Patches } from "./patches.ts";

type Callback = (...args: unknown[]) => void;
type Cancellable = { readonly signal?: AbortSignal | undefined } | undefined;

/** Node replaces a longer delay by 1 ms. */
const DELAY_MS_MAX = 2 ** 31 - 1;

/** Each process's timers that have been given a numeric ID. A timer's ID is its index plus 1. */
const timersById = new WeakMap<Incarnation, VirtualTimeout[]>();

export function replaceTimers(patches: Patches): void {
  const promises = process.getBuiltinModule("node:timers/promises");
  patches.replaceInSimulation(promises, "setTimeout", (incarnation, ms, value, options) =>
    wait(incarnation, normalizeDelay(ms), value, options),
  );
  patches.replaceInSimulation(promises, "setImmediate", (incarnation, value, options) =>
    wait(incarnation, TURN_MS, value, options),
  );
  patches.replaceInSimulation(promises, "setInterval", (incarnation, ms, value, options) =>
    ticks(incarnation, normalizeDelay(ms), value, options),
  );
  patches.replaceInSimulation(promises.scheduler, "wait", (incarnation, ms, options) =>
    wait(incarnation, normalizeDelay(ms), undefined, options),
  );
  patches.replaceInSimulation(promises.scheduler, "yield", (incarnation) =>
    wait(incarnation, TURN_MS, undefined, undefined),
  );

  for (const owner of [globalThis, process.getBuiltinModule("node:timers")]) {
    patches.replaceInSimulation(
      owner,
      "setTimeout",
      (incarnation, act, ms, ...args) => new VirtualTimeout(incarnation, act, { ms: normalizeDelay(ms), args }),
    );
    patches.replaceInSimulation(
      owner,
      "setInterval",
      (incarnation, act, ms, ...args) =>
        new VirtualTimeout(incarnation, act, { ms: normalizeDelay(ms), args, repeats: true }),
    );
    patches.replaceInSimulation(
      owner,
      "setImmediate",
      (incarnation, act, ...args) => new VirtualTimeout(incarnation, act, { ms: TURN_MS, args }),
    );
    for (const name of ["setTimeout", "setImmediate"] as const)
      Object.defineProperty(owner[name], promisify.custom, { value: promises[name] });
    for (const name of ["clearTimeout", "clearInterval", "clearImmediate"] as const)
      patches.wrap(owner, name, (original) => (timer) => void (findVirtualTimer(timer)?.close() ?? original(timer)));
  }

  patches.replaceInSimulation(AbortSignal, "timeout", (incarnation, ms) => {
    if (!Number.isInteger(ms) || ms < 0 || ms >= 2 ** 32)
      throw new RangeError(`AbortSignal.timeout needs an integer from 0 to 2^32 - 1, but got ${inspect(ms)}`);
    const controller = new AbortController();
    incarnation.after(ms, () =>
      controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError")),
    );
    return controller.signal;
  });
  // Node retains a combined signal while it has a listener, which would keep the whole run in memory.
  patches.wrap(AbortSignal, "any", (original) => (...args) => {
    const signal = original.apply(AbortSignal, args) as AbortSignal;
    const forget = signal.aborted ? undefined : currentIncarnation()?.onDeath(() => removeListeners(signal));
    if (forget !== undefined) signal.addEventListener("abort", forget);
    return signal;
  });
}

function removeListeners(signal: AbortSignal): void {
  for (const listener of getEventListeners(signal, "abort"))
    for (const capture of [false, true]) signal.removeEventListener("abort", listener as () => void, { capture });
}

function normalizeDelay(given: unknown): number {
  const ms = Number(given);
  return ms >= 1 && ms <= DELAY_MS_MAX ? Math.trunc(ms) : 1;
}

function findVirtualTimer(timer: unknown): VirtualTimeout | undefined {
  if (timer instanceof VirtualTimeout) return timer;
  const incarnation = typeof timer === "number" || typeof timer === "string" ? currentIncarnation() : undefined;
  return incarnation && timersById.get(incarnation)?.[Number(timer) - 1];
}

/** The iterator form of setInterval. As in Node, a slow consumer gets every tick, but a pause coalesces ticks. */
async function* ticks(
  incarnation: Incarnation,
  ms: number,
  value: unknown,
  options: Cancellable,
): AsyncGenerator<unknown> {
  const signal = options?.signal;
  let unread = 0;
  let wake = (): void => undefined;
  const timer = incarnation.every(ms, () => {
    unread++;
    wake();
  });
  const abort = (): void => {
    timer.cancel();
    wake();
  };
  signal?.addEventListener("abort", abort, { once: true });
  try {
    while (signal?.aborted !== true) {
      if (unread === 0) await new Promise<void>((resolve) => (wake = resolve));
      for (; unread > 0; unread--) yield value;
    }
    throw abortError(signal);
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
  }
}

function abortError(signal: AbortSignal | undefined): Error {
  const error = new Error("The operation was aborted", { cause: signal?.reason });
  return Object.assign(error, { name: "AbortError", code: "ABORT_ERR" });
}

function wait(incarnation: Incarnation, ms: number, value: unknown, options: Cancellable): Promise<unknown> {
  const signal = options?.signal;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.cancel();
      reject(abortError(signal));
    };
    const timer = incarnation.after(ms, () => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    });
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}

/** Implements Node's Timeout and Immediate. `ref` has no effect, because a run ends when its test body returns. */
class VirtualTimeout {
  readonly #incarnation: Incarnation;
  readonly #start: () => Timer;
  #timer: Timer;
  #isClosed = false;
  #hasRef = true;

  constructor(
    incarnation: Incarnation,
    act: Callback,
    { ms, args, repeats }: { ms: number; args: unknown[]; repeats?: boolean },
  ) {
    if (typeof act !== "function") throw new TypeError('The "callback" argument must be of type function');
    const scope = new AsyncResource("VirtualTimeout"); // preserves the application's AsyncLocalStorage context
    const fire = (): void => scope.runInAsyncScope(act, this, ...args);
    this.#incarnation = incarnation;
    this.#start = () => (repeats === true ? incarnation.every(ms, fire) : incarnation.after(ms, fire));
    this.#timer = this.#start();
  }

  refresh(): this {
    this.#timer.cancel();
    if (!this.#isClosed) this.#timer = this.#start();
    return this;
  }

  close(): this {
    this.#isClosed = true;
    this.#timer.cancel();
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.toPrimitive](): number {
    const timers = timersById.get(this.#incarnation) ?? [];
    timersById.set(this.#incarnation, timers);
    return timers.indexOf(this) + 1 || timers.push(this);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
