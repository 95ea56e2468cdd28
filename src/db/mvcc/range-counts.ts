// The number of keys in a range, at a revision.
//
// Each page of a list reports how many keys remain. The index counts them at once, except those near keys that were
// created or deleted after the list's revision. Under writes, every page would visit those again. But a finished
// revision never changes, so a page only counts its distance from the previous one.
import type { Steps } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { KeyIndex } from "./key-index.ts";
import { COST, type StepBudget } from "./step-budget.ts";

/** Keys that are visited at once. */
const VISITED_MAX = 500;
/** How many lists are remembered, and the maximum length of their bounds. */
const LISTS_MAX = 256;
const BOUNDS_BYTES_MAX = 4096;

interface Counted {
  readonly from: KeyText;
  readonly to: KeyText;
  readonly at: number;
}

export class RangeCounts {
  private readonly index: KeyIndex;
  /** The last page of each list, by its revision and its end; the least recently used first. */
  private readonly pages = new Map<string, { readonly from: KeyText; readonly count: number }>();

  constructor(index: KeyIndex) {
    this.index = index;
  }

  *counting({ from, to, at }: Counted, budget: StepBudget): Steps<number> {
    let sum = 0;
    for (let rest: KeyText | undefined = from; rest !== undefined; ) {
      const { count, next } = this.index.count({ from: rest, to }, { at, keysMax: VISITED_MAX });
      sum += count;
      rest = next;
      if (next !== undefined && budget.spend(VISITED_MAX * COST.visitKey)) yield;
    }
    return sum;
  }

  /** The same for a page of a list. No transaction may still be writing the revision `at`. */
  *countingPage(page: Counted, budget: StepBudget): Steps<number> {
    const { from, to, at } = page;
    if (from >= to || from.length + to.length > BOUNDS_BYTES_MAX) return yield* this.counting(page, budget);
    const list = `${at} ${to}`;
    const last = this.pages.get(list) ?? { from: to, count: 0 };
    const count =
      from < last.from
        ? last.count + (yield* this.counting({ from, to: last.from, at }, budget))
        : last.count - (yield* this.counting({ from: last.from, to: from, at }, budget));
    this.pages.delete(list);
    const [oldest] = this.pages.keys();
    if (oldest !== undefined && this.pages.size >= LISTS_MAX) this.pages.delete(oldest);
    this.pages.set(list, { from, count });
    return count;
  }
}
