// Warnings about the parts of a history that its verdict does not take into account.

/** A part of a history that was ignored, and the first line (from 1) where it occurs; 0 for the history as a whole. */
export interface HistoryWarning {
  readonly line: number;
  /** A one-line description of what was ignored. */
  readonly reason: string;
  /** Set if the ignored part could contain a violation. The verdict is then "unknown" instead of "linearizable". */
  readonly mayHideViolation?: true;
}

/** Keeps the first warning of each kind, and counts the others. */
export class Warnings {
  readonly #byKind = new Map<string, { readonly first: HistoryWarning; count: number }>();

  /** Notes input that the check does not need. `reason` is called only for the first warning of its kind. */
  add(kind: string, line: number, reason: () => string): void {
    this.#count(kind, () => ({ line, reason: reason() }));
  }

  /** Like `add`, for an operation or an observation that should have been checked, but is not. */
  addUnchecked(kind: string, line: number, reason: () => string): void {
    this.#count(kind, () => ({ line, reason: reason(), mayHideViolation: true }));
  }

  list(): readonly HistoryWarning[] {
    return Array.from(this.#byKind.values(), ({ first, count }) =>
      count === 1 ? first : { ...first, reason: `${first.reason} (and ${count - 1} more like it)` },
    );
  }

  #count(kind: string, create: () => HistoryWarning): void {
    const known = this.#byKind.get(kind);
    if (known === undefined) this.#byKind.set(kind, { first: create(), count: 1 });
    else known.count += 1;
  }
}
