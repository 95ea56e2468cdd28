// The expected contents of the keys, if no change was lost or made twice, and none by a client that had lost its lock.
// Values are "<number> <mark>".
import type { SeenEvent } from "../../../src/lab/full/judges/events.ts";

export const OWN = "own/";
/** Each change adds 1. */
export const COUNTER = "counter/";
/** Transactions move amounts from one to another: their sum is always 0. */
export const ACCOUNT = "account/";
/** Written under a lock, with its fence: that never goes back. */
export const GUARDED = "guarded/";

export class Contents {
  /** Values by key, without the keys of locks. */
  readonly values = new Map<string, string>();
  readonly #onViolation: (what: string) => void;
  #sum = 0;
  #revision = 0;

  constructor(onViolation: (what: string) => void) {
    this.#onViolation = onViolation;
  }

  /** Applies the next event of the history. */
  apply({ revision, key, value }: SeenEvent): void {
    if (revision > this.#revision && this.#sum !== 0)
      this.#onViolation(`half a transaction: at revision ${this.#revision} the accounts hold ${this.#sum}`);
    this.#revision = revision;
    if (![OWN, COUNTER, ACCOUNT, GUARDED].some((family) => key.startsWith(family))) return;
    const before = numberOf(this.values.get(key));
    const now = numberOf(value);
    this.values.set(key, value);
    if (key.startsWith(ACCOUNT)) this.#sum += now - before;
    const isWrong = (key.startsWith(COUNTER) && now !== before + 1) || (key.startsWith(GUARDED) && now < before);
    if (isWrong) this.#onViolation(`${key} went from ${before} to ${now} at revision ${revision}`);
  }
}

/** 0 for a key that does not exist. */
export function numberOf(value: string | undefined): number {
  return Number(value?.split(" ")[0] ?? 0);
}

/** Undefined: the change is known by another key of its transaction. */
export function markOf(value: string): string | undefined {
  return value.split(" ")[1];
}
