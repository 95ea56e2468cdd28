// The clock interface. Production uses db/adapters/system-clock.ts, and simulations use a virtual clock.

/** Provides the current time and timers. No method calls its callback synchronously. */
export interface Clock {
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  now(): number;
  /** Milliseconds since 1970. It may jump in both directions. */
  wallMs(): number;
  /** Calls `callback` once, like setTimeout. */
  after(ms: number, callback: () => void): Timer;
  /** Calls `callback` repeatedly, like setInterval. */
  every(ms: number, callback: () => void): Timer;
  /** Calls `callback` after the events that have already arrived, like setImmediate. */
  nextTurn(callback: () => void): void;
}

export interface Timer {
  /** Does nothing if the timer has already fired or been cancelled. */
  cancel(): void;
}
