// A rate limit for log lines whose cause repeats many times per second.

const REPEAT_AFTER_MS = 60_000;
/** The maximum number of distinct lines per minute. A faulty peer or a port scanner can produce many. */
const LINES_MAX = 10;

export class RepeatFilter {
  readonly #admittedAt = new Map<string, number>();

  /** Whether to log `line`. Each minute allows ten distinct lines, once each. `now` is monotonic time in ms. */
  admits(line: string, now: number): boolean {
    for (const [text, at] of this.#admittedAt) if (now - at > REPEAT_AFTER_MS) this.#admittedAt.delete(text);
    if (this.#admittedAt.has(line) || this.#admittedAt.size >= LINES_MAX) return false;
    this.#admittedAt.set(line, now);
    return true;
  }
}
