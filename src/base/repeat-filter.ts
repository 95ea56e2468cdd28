// A rate limit for log lines whose cause repeats many times per second.

const REPEAT_AFTER_MS = 60_000;
/** Different lines per minute. A faulty peer or a scanner produces many. */
const LINES_MAX = 10;

export class RepeatFilter {
  readonly #admittedAt = new Map<string, number>();

  /** Whether to log `line`: each at most once per minute, and ten in all. `now`: a monotonic clock in ms. */
  admits(line: string, now: number): boolean {
    for (const [text, at] of this.#admittedAt) if (now - at > REPEAT_AFTER_MS) this.#admittedAt.delete(text);
    if (this.#admittedAt.has(line) || this.#admittedAt.size >= LINES_MAX) return false;
    this.#admittedAt.set(line, now);
    return true;
  }
}
