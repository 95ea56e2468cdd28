// The port to time. A process passes Node's clock (db/adapters/system-clock.ts); a simulation passes a virtual one.

/** The time, and callbacks that run later. No method calls `act` before it returns. */
export interface Clock {
  /** Monotonic time in ms; only differences count. */
  now(): number;
  /** Milliseconds since 1970. It may jump in both directions. */
  wallMs(): number;
  /** Calls `act` once, like setTimeout. */
  after(ms: number, act: () => void): Timer;
  /** Calls `act` repeatedly, like setInterval. */
  every(ms: number, act: () => void): Timer;
  /** Calls `act` after the events that have already arrived, like setImmediate. */
  nextTurn(act: () => void): void;
}

export interface Timer {
  /** Does nothing if the timer has already ended. */
  cancel(): void;
}
