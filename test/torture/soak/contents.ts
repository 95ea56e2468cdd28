// Tracks the expected contents of the store, and checks invariants that detect lost updates, duplicate updates and
// writes by a client that had lost its lock. Values have the form "<number> <mark>", where the mark is a unique write
// ID.
import type { SeenEvent } from "../../../src/lab/full/judges/events.ts";

export const OWN = "own/";
/** The prefix of the counters. Each write must add exactly 1. */
export const COUNTER = "counter/";
/** The prefix of the accounts. Transactions transfer amounts between accounts, so the sum must always be 0. */
export const ACCOUNT = "account/";
/** The prefix of the keys that are written under a lock. The number is the fencing token, which must never decrease. */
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

  /** The revision of the last applied event. */
  get revision(): number {
    return this.#revision;
  }

  /** Applies the next event of the history. */
  apply({ revision, key, value }: SeenEvent): void {
    if (revision > this.#revision && this.#sum !== 0)
      this.#onViolation(`partial transaction: at revision ${this.#revision}, the accounts sum to ${this.#sum}`);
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

/** Returns the number in a value, or 0 if the key does not exist. */
export function numberOf(value: string | undefined): number {
  return Number(value?.split(" ")[0] ?? 0);
}

/** Returns the write ID in a value. Only one key of a transaction has the ID; for the others, this is undefined. */
export function markOf(value: string): string | undefined {
  return value.split(" ")[1];
}
