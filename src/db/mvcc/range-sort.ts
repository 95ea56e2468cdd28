// Sorts the keys of a range by a field other than the key, in bounded memory.
//
// With a limit, only the versions that can still be in the result are kept. The values of a range may be far larger than
// the member's memory, so sorting by value is an external merge sort with the store as its disk: it sorts as many values
// as fit, keeps only the order of their versions (a run), and reads the values again to merge the runs.
import { Heap, type Steps } from "../../base/index.ts";
import { compareBytes, textOf } from "./bytes.ts";
import type { Version } from "./key-history.ts";
import { inRange, type KeyInterval } from "./key-index.ts";
import { decodeKeyValue } from "./key-value.ts";
import { ReadAhead } from "./read-ahead.ts";
import type { RangeRequest } from "./requests.ts";
import { isTombstone, revisionKey, revisionOf } from "./revision.ts";
import { sortInSteps } from "./sort-in-steps.ts";
import { COST, type StepBudget } from "./step-budget.ts";
import { fetchUncached, type StoreState } from "./store-state.ts";

/** Receives the versions of a range in key order. Versions that compare as equal keep that order. */
export interface RangeSorter {
  add(versions: readonly Version[]): Steps<void>;
  /** Returns the sorted versions, up to the request's limit. */
  finish(): Steps<readonly Version[]>;
}

/** The estimated memory of a version in a list that is being sorted. */
export const VERSION_BYTES = 100;

/** The estimated memory of a value that is being sorted, besides its bytes. */
const VALUE_OVERHEAD_BYTES = 200;

/** A scan reads at most this much for each key of the range, because unrelated large values may not be cached. */
const SCANNED_BYTES_PER_KEY = 1024;

const FIELDS = { version: "version", create: "createRevision", mod: "main" } as const;

/** Returns undefined for a range that is sorted by key, which is the order of the index. */
export function sorterFor(state: StoreState, request: RangeRequest, budget: StepBudget): RangeSorter | undefined {
  const { sortTarget = "key" } = request;
  if (sortTarget === "key") return undefined;
  const context = contextOf(state, request, budget);
  if (sortTarget === "value") return new ValueSorter(context);
  const field = FIELDS[sortTarget];
  const smallest = new Smallest<Version>(context, (a, b) => context.sign * (a[field] - b[field]));
  return {
    *add(versions) {
      const before = smallest.items.length;
      for (const version of versions) if (smallest.wants(version)) smallest.items.push(version);
      if (smallest.isFull) yield* smallest.sort();
      budget.hold(VERSION_BYTES * (smallest.items.length - before));
    },
    finish: () => smallest.sort(),
  };
}

/** Whether reading all of the store's records in their stored order is faster than looking up `count` of them. */
export function isScanFaster({ buffer }: StoreState, count: number): boolean {
  return buffer.keyRows * COST.scanRecord < count * COST.readRecord && buffer.sizeBytes < count * SCANNED_BYTES_PER_KEY;
}

/** Sorts a whole range by value, as of revision `at`, by scanning the store. Ignores the filters of the request. */
export function* sortByScanning(
  state: StoreState,
  request: RangeRequest,
  { range, at, budget }: { readonly range: KeyInterval; readonly at: number; readonly budget: StepBudget },
): Steps<readonly Version[]> {
  const sorter = new ValueSorter(contextOf(state, request, budget));
  yield* sorter.scan(range, at);
  return yield* sorter.finish();
}

interface SortContext {
  readonly state: StoreState;
  readonly budget: StepBudget;
  readonly limit: number;
  readonly sign: 1 | -1;
}

function contextOf(state: StoreState, { sortOrder, limit = 0 }: RangeRequest, budget: StepBudget): SortContext {
  return { state, budget, limit: limit > 0 ? limit : Number.POSITIVE_INFINITY, sign: sortOrder === "descend" ? -1 : 1 };
}

/** Collects candidates for the first `limit` items of a sequence. */
class Smallest<Item> {
  items: Item[] = [];
  private readonly context: SortContext;
  private readonly compare: (a: Item, b: Item) => number;
  /** The last item of the result so far, once that has `limit` items. */
  last: Item | undefined;

  constructor(context: SortContext, compare: (a: Item, b: Item) => number) {
    this.context = context;
    this.compare = compare;
  }

  wants(item: Item): boolean {
    return this.last === undefined || this.compare(item, this.last) < 0;
  }

  get isFull(): boolean {
    return this.items.length >= 2 * this.context.limit;
  }

  /** Sorts the items, drops those beyond the limit, and returns the rest. */
  *sort(): Steps<readonly Item[]> {
    const { state, budget, limit } = this.context;
    const sorted = yield* sortInSteps(this.items, this.compare, { budget, runLength: state.thresholds.sortRunKeys });
    this.items = sorted.slice(0, limit);
    this.last = this.items[limit - 1] ?? this.last;
    return this.items;
  }
}

interface Valued {
  readonly version: Version;
  readonly value: Uint8Array;
}

/** The next item of a run that is being merged. */
interface Head extends Valued {
  readonly rest: Iterator<Version, undefined>;
}

class ValueSorter implements RangeSorter {
  private readonly context: SortContext;
  private readonly compare: (a: Valued, b: Valued) => number;
  private readonly smallest: Smallest<Valued>;
  /** The memory for values, which is also what a range may use of the record cache. */
  private readonly bytesMax: number;
  /** The memory of the items in `smallest`. */
  private bytes = 0;
  private largestBytes = 0;
  private runs: (readonly Version[])[] = [];
  /** What the budget was last told. */
  private heldBytes = 0;

  constructor(context: SortContext) {
    const { sign } = context;
    this.context = context;
    this.compare = (a, b) => sign * compareBytes(a.value, b.value) || (a.version.key < b.version.key ? -1 : 1);
    this.smallest = new Smallest(context, this.compare);
    this.bytesMax = context.state.thresholds.recordCacheBytes / 2;
  }

  *add(versions: readonly Version[]): Steps<void> {
    const { state, budget } = this.context;
    let position = 0;
    const upcoming = () => versions.slice(position, position + state.thresholds.readAheadRecords);
    const readAhead = new ReadAhead(state.buffer, upcoming);
    for (const version of versions) {
      // After a snapshot has replaced the store, its engine may be closed. The cursor then refuses.
      if (state.isReplaced) return;
      const { value } = fetchUncached(state, version, readAhead);
      position++;
      const item = { version, value };
      if (this.smallest.wants(item)) yield* this.keep(item);
      if (budget.spend(costOf(value))) yield;
    }
  }

  /** Adds the versions that `range` has at revision `at`. The index is asked only about values that may be wanted. */
  *scan(range: KeyInterval, at: number): Steps<void> {
    const { state, budget, sign } = this.context;
    const { sortRunKeys, historyChunkBytes } = state.thresholds;
    const to = revisionKey({ main: at + 1, sub: 0 });
    let from: Uint8Array | undefined = revisionKey({ main: 0, sub: 0 });
    while (from !== undefined && !state.isReplaced) {
      // An iteration over rows must not continue after a yield, so candidates are collected first.
      const rows = state.buffer.range("key", { from, to });
      const { last } = this.smallest;
      const candidates: Valued[] = [];
      let count = 0;
      let bytes = 0;
      from = undefined;
      for (const [rowKey, record] of rows) {
        if (count === sortRunKeys || bytes >= historyChunkBytes) {
          from = rowKey;
          break;
        }
        count++;
        bytes += record.length;
        const { key, value } = decodeKeyValue(record);
        if (isTombstone(rowKey) || (last !== undefined && sign * compareBytes(value, last.value) > 0)) continue;
        const name = textOf(key);
        const version = inRange(range, name) ? state.index.at(name, at) : undefined;
        const { main, sub } = revisionOf(rowKey);
        if (version?.main === main && version.sub === sub) candidates.push({ version, value });
      }
      for (const item of candidates) if (this.smallest.wants(item)) yield* this.keep(item);
      const cost = count * COST.scanRecord + candidates.length * COST.readRecord + (COST.perKilobyte * bytes) / 1024;
      if (budget.spend(cost)) yield;
    }
  }

  private *keep({ version, value }: Valued): Steps<void> {
    const { smallest } = this;
    const item = { version, value: new Uint8Array(value) }; // the record shares its buffer with others
    smallest.items.push(item);
    this.bytes += bytesOf(item);
    this.report(this.bytes);
    this.largestBytes = Math.max(this.largestBytes, bytesOf(item));
    if (this.bytes > this.bytesMax) yield* this.endRun();
    else if (smallest.isFull) this.bytes = (yield* smallest.sort()).reduce((sum, kept) => sum + bytesOf(kept), 0);
  }

  *finish(): Steps<readonly Version[]> {
    yield* this.endRun();
    yield* this.mergeRuns();
    this.report(0);
    return this.runs[0] ?? [];
  }

  /** Reports the memory of the runs, and `valueBytes`. */
  private report(valueBytes: number): void {
    const bytes = valueBytes + VERSION_BYTES * this.countInRuns();
    this.context.budget.hold(bytes - this.heldBytes);
    this.heldBytes = bytes;
  }

  private countInRuns(): number {
    return this.runs.reduce((sum, { length }) => sum + length, 0);
  }

  private *endRun(): Steps<void> {
    this.runs.push((yield* this.smallest.sort()).map(({ version }) => version));
    this.smallest.items = [];
    this.bytes = 0;
    if (this.countInRuns() >= 2 * this.context.limit) yield* this.mergeRuns();
  }

  /** Merges all runs into one. It takes several passes if one value of each run would not fit into the memory. */
  private *mergeRuns(): Steps<void> {
    const width = Math.max(2, Math.floor(this.bytesMax / this.largestBytes));
    while (this.runs.length > 1) this.runs.push(yield* this.merge(this.runs.splice(0, width)));
  }

  private *merge(runs: readonly (readonly Version[])[]): Steps<readonly Version[]> {
    const { state, budget, limit } = this.context;
    const heads = new Heap<Head>((a, b) => this.compare(a, b) < 0);
    /** Reads the next item of a run, and returns whether the step is used up. */
    const advance = (rest: Head["rest"]): boolean => {
      const version = rest.next().value;
      if (version === undefined || state.isReplaced) return false;
      const { value } = fetchUncached(state, version);
      heads.push({ version, value, rest });
      return budget.spend(2 * costOf(value));
    };
    for (const run of runs) if (advance(run.values())) yield;
    const merged: Version[] = [];
    for (let head = heads.pop(); head !== undefined && merged.length < limit; head = heads.pop()) {
      merged.push(head.version);
      if (advance(head.rest)) yield;
    }
    return merged;
  }
}

function bytesOf({ value }: Valued): number {
  return value.length + VALUE_OVERHEAD_BYTES;
}

function costOf(value: Uint8Array): number {
  return COST.readRecord + (COST.perKilobyte * value.length) / 1024;
}
