// What a leader remembers about the entries that are only in its WAL: their terms and their sizes.
import { assert, countWhile } from "../../../base/index.ts";
import { type Entry, entryBytes, type LogIndex, type Term } from "../../../raft/index.ts";

/** Consecutive entries of one term that were compacted together. */
interface Span {
  readonly term: Term;
  lastIndex: LogIndex;
  count: number;
  bytes: number;
}

/** The entries after `baseIndex`, up to `lastIndex`. As in Raft's log, the term at `baseIndex` is known too. */
export class ArchivedRange {
  private baseIndex: LogIndex;
  private spans: Span[];

  constructor(base: { readonly index: LogIndex; readonly term: Term }) {
    // An empty member must receive a snapshot, because a restored store has data that predates index 1.
    this.baseIndex = Math.max(1, base.index);
    this.spans = [{ term: base.term, lastIndex: base.index, count: 1, bytes: 0 }];
  }

  get lastIndex(): LogIndex {
    return this.spans.at(-1)?.lastIndex ?? this.baseIndex;
  }

  termAt(index: LogIndex): Term | undefined {
    if (index < this.baseIndex) return undefined;
    return this.spans[countWhile(this.spans, ({ lastIndex }) => lastIndex < index)]?.term;
  }

  /** Estimates the size of the entries after `index`, assuming that the entries of a span are equally large. */
  bytesAfter(index: LogIndex): number {
    let total = 0;
    for (const { lastIndex, count, bytes } of this.spans)
      if (lastIndex > index) total += bytes * Math.min(1, (lastIndex - index) / count);
    return total;
  }

  append(entries: readonly Entry[]): void {
    let span: Span | undefined;
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "the archive has no gaps");
      if (span?.term !== entry.term) {
        span = { term: entry.term, lastIndex: entry.index, count: 0, bytes: 0 };
        this.spans.push(span);
      }
      span.lastIndex = entry.index;
      span.count++;
      span.bytes += entryBytes(entry);
    }
  }

  /** Forgets the entries up to `index`, which must be in the range. */
  dropTo(index: LogIndex): void {
    this.baseIndex = index;
    this.spans = this.spans.filter(({ lastIndex }) => lastIndex >= index);
  }
}
