// Warnings about the parts of a history that its verdict does not take into account.

/** A part of a history that was ignored, and the first line (from 1) where it occurs; 0 for the history as a whole. */
export interface HistoryWarning {
  readonly line: number;
  /** A one-line description of what was ignored. */
  readonly reason: string;
}

/** Keeps the first warning of each kind, and counts the others. */
export class Warnings {
  readonly #byKind = new Map<string, { readonly first: HistoryWarning; count: number }>();

  /** `reason` is called only for the first warning of its kind. */
  add(kind: string, line: number, reason: () => string): void {
    const known = this.#byKind.get(kind);
    if (known === undefined) this.#byKind.set(kind, { first: { line, reason: reason() }, count: 1 });
    else known.count += 1;
  }

  list(): readonly HistoryWarning[] {
    return Array.from(this.#byKind.values(), ({ first: { line, reason }, count }) => ({
      line,
      reason: count === 1 ? reason : `${reason} (and ${count - 1} more like it)`,
    }));
  }
}
