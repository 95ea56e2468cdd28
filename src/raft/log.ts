// The replicated log as one replica holds it: entries after the last snapshot, and how far they are durable.
import { assert } from "../base/index.ts";
import { type Entry, entryBytes, type LogIndex, type Term } from "./entry.ts";

/** Bounds of a batch of entries. At least one entry is returned if there is one, however large. */
export interface SliceBounds {
  readonly from: LogIndex;
  readonly to?: LogIndex;
  readonly entriesMax?: number;
  readonly bytesMax?: number;
}

/**
 * Entries `firstIndex .. lastIndex`, without gaps, terms never decreasing. What lies before firstIndex is in a
 * snapshot. Invariant: firstIndex - 1 <= durableIndex <= handedIndex <= lastIndex.
 */
export class RaftLog {
  #entries: Entry[] = [];
  /**
   * Running totals of the entry sizes, parallel to #entries. They may include compacted entries; only differences
   * count.
   */
  #bytesThrough: number[] = [];
  /** The index and term of the entry just before #entries. */
  #baseIndex: LogIndex;
  #baseTerm: Term;
  #handedIndex: LogIndex;
  #durableIndex: LogIndex;

  /** Creates a log that continues after `base` (index 0 for a new log). `entries` must already be durable. */
  constructor(base: { index: LogIndex; term: Term }, entries: readonly Entry[] = []) {
    this.#baseIndex = base.index;
    this.#baseTerm = base.term;
    this.append(entries);
    this.#handedIndex = this.lastIndex;
    this.#durableIndex = this.lastIndex;
  }

  get firstIndex(): LogIndex {
    return this.#baseIndex + 1;
  }
  get lastIndex(): LogIndex {
    return this.#baseIndex + this.#entries.length;
  }
  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }
  /** The last index that a Ready has handed to the caller for persisting. */
  get handedIndex(): LogIndex {
    return this.#handedIndex;
  }
  /** The last index that is known to be durable on this replica. */
  get durableIndex(): LogIndex {
    return this.#durableIndex;
  }

  /** The term of the entry at `index`; undefined beyond the end and before firstIndex - 1 (compacted). */
  termAt(index: LogIndex): Term | undefined {
    return index === this.#baseIndex ? this.#baseTerm : this.entryAt(index)?.term;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.firstIndex];
  }

  /** Entries `from .. to`, at most `entriesMax`, at most `bytesMax` bytes (but at least one). */
  slice({ from, to = this.lastIndex, entriesMax = Number.POSITIVE_INFINITY, bytesMax }: SliceBounds): Entry[] {
    assert(from >= this.firstIndex, "compacted entries cannot be read");
    const start = from - this.firstIndex;
    const entries = this.#entries.slice(start, Math.min(to - this.firstIndex + 1, start + entriesMax));
    if (bytesMax === undefined) return entries;
    return leadingEntries(entries, bytesMax);
  }

  /** Adds entries at the end. */
  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "the log has no gaps");
      assert(entry.term >= this.lastTerm, "terms never decrease in the log");
      this.#bytesThrough.push((this.#bytesThrough.at(-1) ?? 0) + entryBytes(entry));
      this.#entries.push(entry);
    }
  }

  /** Bytes of the entries after `index`, as entryBytes counts them. */
  bytesAfter(index: LogIndex): number {
    const total = this.#bytesThrough.at(-1) ?? 0;
    const throughIndex = index < this.firstIndex ? undefined : this.#bytesThrough[index - this.firstIndex];
    // For an index outside the log, count all entries.
    if (throughIndex === undefined) return total - this.#bytesBeforeFirst;
    return total - throughIndex;
  }

  /** Removes every entry from `index` on: they conflict with the leader's (§5.3). */
  truncateFrom(index: LogIndex): void {
    assert(index >= this.firstIndex, "a snapshot cannot be truncated");
    this.#entries.length = Math.max(0, Math.min(this.#entries.length, index - this.firstIndex));
    this.#bytesThrough.length = this.#entries.length;
    this.#handedIndex = Math.min(this.#handedIndex, this.lastIndex);
    this.#durableIndex = Math.min(this.#durableIndex, this.lastIndex);
  }

  /** The entries to persist that have not been handed out before; marks them as handed out. */
  takeUnhanded(): Entry[] {
    const entries = this.slice({ from: this.#handedIndex + 1 });
    this.#handedIndex = this.lastIndex;
    return entries;
  }

  /** Marks the log as durable up to this entry. Ignored if the entry was replaced during the write. */
  markDurable({ index, term }: { index: LogIndex; term: Term }): void {
    if (index > this.#durableIndex && this.termAt(index) === term) this.#durableIndex = index;
  }

  /** Discards the entries up to `index`, which a durable snapshot covers (§7). */
  compactTo(index: LogIndex): void {
    const term = this.termAt(index);
    assert(term !== undefined && index <= this.#durableIndex, "only durable entries can be compacted");
    const count = index - this.#baseIndex;
    this.#entries = this.#entries.slice(count);
    this.#bytesThrough = this.#bytesThrough.slice(count);
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /**
   * Returns the last index at or before `index` whose term is at most `term`. That is the last position at which a log
   * containing (index, term) could match this one, so the leader can skip whole terms (§5.3, fast backtracking). A
   * result below firstIndex - 1 means that the logs can only match in the compacted part.
   */
  lastPossibleAgreement({ index, term }: { index: LogIndex; term: Term }): LogIndex {
    let at = Math.min(index, this.lastIndex);
    // A compacted entry has no known term. It counts as term 0, which ends the search.
    while (at > 0 && (this.termAt(at) ?? 0) > term) at--;
    return at;
  }

  /** Whether a log that ends with (index, term) is at least as up to date as this one (§5.4.1). */
  isUpToDate({ index, term }: { index: LogIndex; term: Term }): boolean {
    return term > this.lastTerm || (term === this.lastTerm && index >= this.lastIndex);
  }

  toJSON(): unknown {
    return [this.#baseIndex, this.#baseTerm, this.#entries, this.#handedIndex, this.#durableIndex];
  }

  /** The running total of #bytesThrough just before the first entry. */
  get #bytesBeforeFirst(): number {
    const [first] = this.#entries;
    const [through] = this.#bytesThrough;
    return first === undefined || through === undefined ? 0 : through - entryBytes(first);
  }
}

/** Returns the first entries that fit into `bytesMax`, but at least one. */
export function leadingEntries(entries: Entry[], bytesMax: number): Entry[] {
  let bytes = 0;
  let count = 0;
  for (const entry of entries) {
    bytes += entryBytes(entry);
    if (bytes > bytesMax && count > 0) return entries.slice(0, count);
    count++;
  }
  return entries;
}
