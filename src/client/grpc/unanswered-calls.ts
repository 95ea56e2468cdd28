// Detects a server that acknowledges pings but does not respond to calls, such as a proxy in front of a hung member. A
// single call with a short timeout cannot reveal this, so the waiting times of successive calls are added up.

/** The client switches members when calls get no response for this long, even if pings are acknowledged. */
export const UNANSWERED_MS_MAX = 500;

/** Tracks the calls on one connection that were cancelled or timed out since the last response. */
export class UnansweredCalls {
  /** The total time during which at least one of these calls was waiting. */
  #waitedMs = 0;
  /** The end of the period already accounted for, so that overlapping calls are not counted twice. */
  #countedUntilMs = 0;
  /** When the first of these calls ended, or Infinity if there is none yet. */
  #firstEndedMs = Number.POSITIVE_INFINITY;

  /** Resets the count, because a response has arrived. */
  answered(nowMs: number): void {
    this.#waitedMs = 0;
    this.#countedUntilMs = nowMs;
    this.#firstEndedMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Records a call that ended without a response, and returns whether the client should switch members. That requires a
   * total wait of UNANSWERED_MS_MAX and at least two calls in succession, because a single call may just be expensive.
   */
  add({ sentMs, endedMs }: { readonly sentMs: number; readonly endedMs: number }): boolean {
    this.#waitedMs += endedMs - Math.max(sentMs, this.#countedUntilMs);
    this.#countedUntilMs = endedMs;
    const followsAnother = sentMs >= this.#firstEndedMs;
    this.#firstEndedMs = Math.min(this.#firstEndedMs, endedMs);
    return followsAnother && this.#waitedMs >= UNANSWERED_MS_MAX;
  }
}
