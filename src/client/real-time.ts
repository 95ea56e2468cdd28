// The client's clocks and timers. All client code imports them from here, so a simulation can replace them in one
// place.
//
// They come from Node's modules, because test frameworks replace the global timers and `AbortSignal.timeout`. A server
// responds in real time even while a test uses Jest's fake timers. If the client used fake timers, a call would never
// retry or time out, and advancing them would expire calls and leases. Frameworks also replace `process.nextTick` and
// `queueMicrotask`, so the client uses promises instead.
import { performance as realPerformance } from "node:perf_hooks";
import * as timers from "node:timers";

export interface ClientClock
  extends Pick<typeof timers, "setTimeout" | "clearTimeout" | "setInterval" | "clearInterval" | "setImmediate"> {
  readonly performance: { now(): number };
  /** The wall clock. Fake timers replace the global class `Date`, and leave the original as it is. */
  readonly RealDate: { now(): number };
}

let current: ClientClock = {
  setTimeout: timers.setTimeout,
  clearTimeout: timers.clearTimeout,
  setInterval: timers.setInterval,
  clearInterval: timers.clearInterval,
  setImmediate: timers.setImmediate,
  performance: realPerformance,
  RealDate: Date,
};

export let { performance, RealDate, setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = current;

/**
 * Replaces the clock of all clients in this process, until the result is disposed. To give each simulated process its
 * own time, `clock` must look up which one is calling, as the simulator's replacements for the global timers do.
 */
export function useClock(clock: ClientClock): Disposable {
  const previous = current;
  current = clock;
  ({ performance, RealDate, setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = clock);
  return { [Symbol.dispose]: () => void useClock(previous) };
}
