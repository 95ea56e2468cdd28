// The clock of a step. Its stopwatches omit the time in which the runner was stalled, because the replicas had no
// network then.

/** The host calls a step at least this often, unless the machine is busy. */
export const TICK_MS = 10;

/** Whatever exceeds this time between two calls is a stall. */
const GAP_MS_MAX = 50;

/** All times are in ms. */
export class StepClock {
  #now = 0;
  #stalledMs = 0;

  /** The time since the replicas started, as the trace has it. */
  get now(): number {
    return this.#now;
  }

  /** The sum of all stalls. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  advanceTo(now: number): void {
    this.#stalledMs += Math.max(0, now - this.#now - GAP_MS_MAX);
    this.#now = now;
  }

  /** Returns a function that gives the time since this call, without stalls. */
  stopwatch(): () => number {
    const start = this.#now - this.#stalledMs;
    return () => this.#now - this.#stalledMs - start;
  }
}
