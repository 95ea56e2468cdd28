// Counts the keys in a range at a revision, with a cache for paginated reads.
//
// Every page of a paginated read reports how many keys remain in the range. The index counts most keys from subtree
// summaries, but it must visit every subtree in which a key was created or deleted after the read's revision. Under a
// write load, each page would repeat those visits. A past revision never changes, so we remember the previous page's
// count, and count only the keys between the starts of the two pages.
import type { Steps } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { KeyIndex } from "./key-index.ts";
import { COST, type StepBudget } from "./step-budget.ts";
import { DEFAULT_THRESHOLDS, type StoreThresholds } from "./thresholds.ts";

/** A range is not cached if its start and end keys together are longer than this. */
const BOUNDS_BYTES_MAX = 4096;

interface RangeAtRevision {
  readonly from: KeyText;
  readonly to: KeyText;
  readonly at: number;
}

export class RangeCounts {
  private readonly index: KeyIndex;
  private readonly thresholds: StoreThresholds;
  /** The start key and count of each read's latest page, keyed by revision and range end. Least recently used first. */
  private readonly pages = new Map<string, { readonly from: KeyText; readonly count: number }>();

  constructor(index: KeyIndex, thresholds = DEFAULT_THRESHOLDS) {
    this.index = index;
    this.thresholds = thresholds;
  }

  /** Counts the keys from `from` (included) to `to` (excluded) that exist at revision `at`. */
  *counting({ from, to, at }: RangeAtRevision, budget: StepBudget): Steps<number> {
    const keysMax = this.thresholds.rangeBatchKeys;
    let sum = 0;
    for (let rest: KeyText | undefined = from; rest !== undefined;) {
      const { count, next } = this.index.count({ from: rest, to }, { at, keysMax });
      sum += count;
      rest = next;
      if (next !== undefined && budget.spend(keysMax * COST.visitKey)) yield;
    }
    return sum;
  }

  /**
   * Like `counting`, but uses the cache. The revision `at` must be complete: no transaction may still be writing it.
   */
  *countingPage(page: RangeAtRevision, budget: StepBudget): Steps<number> {
    const { from, to, at } = page;
    if (from >= to || from.length + to.length > BOUNDS_BYTES_MAX) return yield* this.counting(page, budget);
    const cacheKey = `${at} ${to}`;
    // Without a cached page, start from the empty range at `to`.
    const previous = this.pages.get(cacheKey) ?? { from: to, count: 0 };
    const count =
      from < previous.from
        ? previous.count + (yield* this.counting({ from, to: previous.from, at }, budget))
        : previous.count - (yield* this.counting({ from: previous.from, to: from, at }, budget));
    this.pages.delete(cacheKey); // so that `set` moves it to the end, as the most recently used
    const [oldest] = this.pages.keys();
    if (oldest !== undefined && this.pages.size >= this.thresholds.cachedCountsMax) this.pages.delete(oldest);
    this.pages.set(cacheKey, { from, count });
    return count;
  }
}
