// Sorts millions of histories by key, in short steps.
//
// This is a sample sort: a random sample of the keys divides the histories into buckets. Each bucket fits into the CPU
// cache, and is sorted in one step.
import { commonPrefixLength, type Prng, type Steps } from "../../base/index.ts";
import { END_OF_KEYS, type KeyText, positionAmong } from "./bytes.ts";
import type { KeyHistory } from "./key-history.ts";

/** The sample has one key of each group. Several of them per bucket make the sizes of the buckets more even. */
const GROUPS_PER_BUCKET = 4;
/** A rank is an exact number, with an abbreviated key in its 40 high bits, and a position in its 13 low bits. */
const ABBREVIATED_BYTES = 5;
const POSITIONS = 2 ** 13;

/**
 * Empties `groups`, one per step, and returns their histories as ascending runs. Each run is sorted when it is
 * requested. The keys must be distinct.
 */
export function* sortingHistories(groups: readonly KeyHistory[][], prng: Prng): Steps<Iterable<KeyHistory[]>> {
  const sample = groups.map((group) => prng.pick(group).key).sort();
  const starts = ["", ...sample.filter((_, at) => (at + 1) % GROUPS_PER_BUCKET === 0)];
  const buckets = starts.map((): KeyHistory[] => []);
  for (const [index, group] of groups.entries()) {
    if (index > 0) yield;
    distribute(group, starts, buckets);
    group.length = 0;
  }
  return sortedRuns(starts, buckets);
}

/** Adds each history to the last bucket whose start is at most its key. */
function distribute(histories: readonly KeyHistory[], starts: readonly KeyText[], buckets: KeyHistory[][]): void {
  let index = 0;
  for (const history of histories) {
    const { key } = history;
    // Many applications write keys in order.
    const isSameBucket = key >= (starts[index] as KeyText) && key < (starts[index + 1] ?? END_OF_KEYS);
    if (!isSameBucket) index = positionAmong(starts, key);
    buckets[index]?.push(history);
  }
}

function* sortedRuns(starts: readonly KeyText[], buckets: KeyHistory[][]): Generator<KeyHistory[]> {
  for (const [index, bucket] of buckets.entries()) {
    const prefixLength = commonPrefixLength(starts[index] ?? "", starts[index + 1] ?? END_OF_KEYS);
    yield isAscending(bucket) ? bucket : sorted(bucket, prefixLength);
    buckets[index] = [];
  }
}

function isAscending(histories: readonly KeyHistory[]): boolean {
  return histories.every(({ key }, at) => at === 0 || (histories[at - 1] as KeyHistory).key < key);
}

/**
 * Sorts histories whose keys share `prefixLength` bytes. Comparing strings is slow, so a numeric sort of the next few
 * bytes comes first. The second sort then only has to resolve ties, and usually needs about one comparison per key.
 */
function sorted(histories: readonly KeyHistory[], prefixLength: number): KeyHistory[] {
  if (histories.length > POSITIONS) return histories.toSorted(compareKeys);
  const keys = histories.map(({ key }) => key); // in so short a loop, the cache misses overlap
  const ranks = new Float64Array(keys.length);
  for (let at = 0; at < keys.length; at++) ranks[at] = abbreviate(keys[at] as KeyText, prefixLength) * POSITIONS + at;
  ranks.sort();
  const presorted = histories.map((_, at) => histories[(ranks[at] as number) & (POSITIONS - 1)] as KeyHistory);
  return presorted.sort(compareKeys);
}

function compareKeys(a: KeyHistory, b: KeyHistory): number {
  return a.key < b.key ? -1 : 1;
}

function abbreviate(key: KeyText, from: number): number {
  let number = 0;
  for (let at = from; at < from + ABBREVIATED_BYTES; at++)
    number = number * 256 + (at < key.length ? key.charCodeAt(at) : 0);
  return number;
}
