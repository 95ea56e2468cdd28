// Distinguishes a compare-and-swap of a counter that is being retried from a condition that is simply false.
//
// A retry reads the counter again, so it expects a new state, and one that the counter really had. An ordinary
// condition, such as "delete the key if it is 0", repeats its operand or names a value that the counter never had.
import { addToCounter } from "../../base/index.ts";
import type { Compare } from "../mvcc/index.ts";

/** Several failures are remembered, because different constant conditions may alternate. */
const FAILURES_MAX = 16;

/** The recent history of one key. */
export class RetryDetector {
  /** The distinct comparisons of the latest failed transactions, oldest first. */
  readonly #failures: { readonly target: Compare["target"]; readonly expected: number }[] = [];
  /** The range of the values that increments have replaced. It is empty at first. */
  #lowest = Number.POSITIVE_INFINITY;
  #highest = Number.NEGATIVE_INFINITY;

  recordIncrement(previousValue: number): void {
    this.#lowest = Math.min(this.#lowest, previousValue);
    this.#highest = Math.max(this.#highest, previousValue);
  }

  /** Records an equality comparison of a failed transaction, and returns whether it looks like a retry. */
  recordFailure({ target, operand }: Compare): boolean {
    const expected = target === "value" ? addToCounter(operand, 0) : operand;
    if (typeof expected !== "number") return false; // not a counter's value
    const earlier = this.#failures.filter((failure) => failure.target === target);
    if (earlier.some((failure) => failure.expected === expected)) return false;
    this.#failures.push({ target, expected });
    if (this.#failures.length > FAILURES_MAX) this.#failures.shift();
    const mayHaveBeenRead = target !== "value" || (this.#lowest <= expected && expected <= this.#highest);
    return earlier.length > 0 && mayHaveBeenRead;
  }
}
