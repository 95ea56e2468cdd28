// A replica's log, reconstructed from a trace's log changes.
import type { LogView } from "./keyframe.ts";
import type { LogChange, TraceEntry } from "./replica-events.ts";

/** Tracks the changes of one log. If a trace starts in the middle of a run, the log's earlier entries are unknown. */
export class LogState {
  #snapshotIndex = 0;
  #snapshotTerm = 0;
  #entries: TraceEntry[] = [];

  /** Starts from a keyframe's log, or from an empty log. */
  constructor(view?: LogView) {
    if (view === undefined) return;
    this.#snapshotIndex = view.snapshotIndex;
    this.#snapshotTerm = view.snapshotTerm;
    this.#entries = [...view.entries];
  }

  /** The index of its last entry, or where its snapshot ends. */
  get lastIndex(): number {
    return this.#snapshotIndex + this.#entries.length;
  }

  /** Where the snapshot before the log ends; 0 without one. */
  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** The entry at an index; undefined where the log has none. */
  entryAt(index: number): TraceEntry | undefined {
    return this.#entries[index - this.#snapshotIndex - 1];
  }

  /** The log at this moment; a copy. */
  view(): LogView {
    return { snapshotIndex: this.#snapshotIndex, snapshotTerm: this.#snapshotTerm, entries: [...this.#entries] };
  }

  apply(change: LogChange): void {
    switch (change.kind) {
      case "append":
        return this.#append(change.entries);
      case "truncate":
        return this.#truncate(change.from);
      case "compact":
        return this.#compact(change.to, change.term);
    }
  }

  #append(entries: readonly TraceEntry[]): void {
    for (const entry of entries) {
      const { index } = entry;
      if (index <= this.#snapshotIndex) continue;
      if (index > this.lastIndex + 1) this.#compact(index - 1, 0);
      this.#entries.length = index - 1 - this.#snapshotIndex;
      this.#entries.push(entry);
    }
  }

  /**
   * Truncating before the first entry also discards the snapshot. That happens when a crash loses a received snapshot.
   */
  #truncate(from: number): void {
    this.#entries.length = Math.min(this.#entries.length, Math.max(0, from - 1 - this.#snapshotIndex));
    if (from > this.#snapshotIndex) return;
    this.#snapshotIndex = Math.max(0, from - 1);
    this.#snapshotTerm = 0;
  }

  #compact(to: number, term: number): void {
    if (to <= this.#snapshotIndex) return;
    this.#entries.splice(0, to - this.#snapshotIndex);
    this.#snapshotIndex = to;
    this.#snapshotTerm = term;
  }
}
