// A set of keys made of many ranges: those that a user may read, or write.
import { countWhile } from "../../base/index.ts";
import { type KeyInterval, spanOf } from "../mvcc/index.ts";

type Span = ReturnType<typeof spanOf>;

export class KeySet {
  /** Sorted, disjoint and not adjacent. */
  readonly spans: readonly Span[];

  constructor(ranges: Iterable<KeyInterval>) {
    const spans = [...ranges].map(spanOf).filter(({ from, end }) => from < end);
    this.spans = mergeSpans(spans.sort((a, b) => (a.from < b.from ? -1 : 1)));
  }

  /** Whether every possible key of a range is in the set. */
  includes(range: KeyInterval): boolean {
    const { from, end } = spanOf(range);
    const span = this.spanAtOrBefore(from);
    return span !== undefined && from < span.end && end <= span.end;
  }

  /**
   * Whether all keys of a sorted collection are in the set; `keyFrom` returns its first key at or after `from`. Each
   * span is visited at most once, however many keys are in it.
   */
  includesAll(keyFrom: (from: Span["from"]) => Span["from"] | undefined): boolean {
    for (let key = keyFrom(""); key !== undefined;) {
      const span = this.spanAtOrBefore(key);
      if (span === undefined || span.end <= key) return false;
      key = keyFrom(span.end);
    }
    return true;
  }

  /** The last span that begins at `key` or before. */
  private spanAtOrBefore(key: Span["from"]): Span | undefined {
    return this.spans[countWhile(this.spans, ({ from }) => from <= key) - 1];
  }
}

/** Merges spans that overlap or are adjacent. */
function mergeSpans(sorted: readonly Span[]): readonly Span[] {
  const spans: Span[] = [];
  for (const span of sorted) {
    const last = spans.at(-1);
    if (last === undefined || last.end < span.from) spans.push(span);
    else if (last.end < span.end) spans[spans.length - 1] = { from: last.from, end: span.end };
  }
  return spans;
}
