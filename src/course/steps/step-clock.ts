// The clock of a step. Its stopwatches exclude the time during which the runner was stalled, because a stalled runner
// relays no messages.

/** The host calls a step at least this often, unless the machine is busy. */
export const TICK_MS = 10;

/** Any time beyond this limit between two calls counts as a stall. */
const GAP_MS_MAX = 50;

/** If the runner was stalled for more than this fraction of a period, a lack of progress is inconclusive. */
export const STALLED_SHARE_MAX = 0.2;

/** All times are in ms. */
export class StepClock {
  #now = 0;
  #stalledMs = 0;
  /** For each call of `watchStalls`, the longest gap between two calls that has included a stall since then. */
  readonly #watches: { longestGapMs: number }[] = [];

  /** The time since the replicas started, as recorded in the trace. */
  get now(): number {
    return this.#now;
  }

  /** The sum of all stalls. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  advanceTo(now: number): void {
    const gapMs = now - this.#now;
    if (gapMs > GAP_MS_MAX) {
      this.#stalledMs += gapMs - GAP_MS_MAX;
      for (const watch of this.#watches) watch.longestGapMs = Math.max(watch.longestGapMs, gapMs);
    }
    this.#now = now;
  }

  /**
   * Returns a function that tells whether stalls have disturbed the replicas since this call: either the stalls took
   * more than STALLED_SHARE_MAX of the time, or a single stall interrupted the network for longer than `toleratedMs`.
   */
  watchStalls(toleratedMs: number): () => boolean {
    const { now, stalledMs } = this;
    const watch = { longestGapMs: 0 };
    this.#watches.push(watch);
    return () =>
      this.#stalledMs - stalledMs > (this.#now - now) * STALLED_SHARE_MAX || watch.longestGapMs > toleratedMs;
  }

  /** Returns a function that gives the time since this call, without stalls. */
  stopwatch(): () => number {
    const start = this.#now - this.#stalledMs;
    return () => this.#now - this.#stalledMs - start;
  }
}
