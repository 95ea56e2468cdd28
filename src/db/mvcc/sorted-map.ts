// Sorted maps, as B+ trees (package sorted-btree).
//
// The key index is one. It lives in memory and is rebuilt at each start, because keeping it in the storage engine would
// add an engine read to every put.
import sortedBTree from "sorted-btree";
import { bulkLoad } from "sorted-btree/extended/bulkLoad.js";
import union from "sorted-btree/extended/union.js";
import { compareBytes, type KeyText } from "./bytes.ts";

/** Nodes are filled completely, which takes the least memory. */
const LOAD_FACTOR = 1;

/** A map in the order of its keys. `clone()` takes constant time: the two share nodes until one of them changes. */
export type SortedMap<K, V> = InstanceType<typeof sortedBTree.default<K, V>>;

export function sortedByText<V>(): SortedMap<KeyText, V> {
  return new sortedBTree.default<KeyText, V>(undefined, compareTexts);
}

/**
 * A new map with the entries of `map`, followed by these. The keys must be in order, and above those of `map`. The time
 * grows with their number, and with the logarithm of the map's size.
 */
export function withAppended<V>(
  map: SortedMap<KeyText, V>,
  { keys, values }: { readonly keys: KeyText[]; readonly values: V[] },
): SortedMap<KeyText, V> {
  const appended = bulkLoad(keys, values, map.maxNodeSize, compareTexts, LOAD_FACTOR);
  return union.default<SortedMap<KeyText, V>, KeyText, V>(map, appended, () => undefined);
}

export function sortedByBytes<V>(): SortedMap<Uint8Array, V> {
  return new sortedBTree.default<Uint8Array, V>(undefined, compareBytes);
}

export const compareTexts = (a: KeyText, b: KeyText): number => (a < b ? -1 : a > b ? 1 : 0);

/** The entries from `from` (included; the first if left out) to `to` (excluded; the last if left out), in order. */
export function* entriesWithin<V>(
  map: SortedMap<Uint8Array, V>,
  { from, to }: { readonly from?: Uint8Array; readonly to?: Uint8Array },
): Generator<[Uint8Array, V], void, undefined> {
  for (const entry of map.entries(from)) {
    if (to !== undefined && compareBytes(entry[0], to) >= 0) return;
    yield entry;
  }
}
