// Sorted maps, as B+ trees (package sorted-btree).
import sortedBTree from "sorted-btree";
import { compareBytes, type KeyText } from "./bytes.ts";

/** A map sorted by key. `clone()` takes constant time, because the tree's nodes are copied on write. */
export type SortedMap<K, V> = InstanceType<typeof sortedBTree.default<K, V>>;

export function sortedBy<K, V>(compare: (a: K, b: K) => number): SortedMap<K, V> {
  return new sortedBTree.default<K, V>(undefined, compare);
}

export function sortedByText<V>(): SortedMap<KeyText, V> {
  return sortedBy(compareTexts);
}

export function sortedByBytes<V>(): SortedMap<Uint8Array, V> {
  return sortedBy(compareBytes);
}

export function compareTexts(a: KeyText, b: KeyText): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** Yields the entries from `from` (included) to `to` (excluded) in key order. An omitted bound means no limit. */
export function* entriesWithin<V>(
  map: SortedMap<Uint8Array, V>,
  { from, to }: { readonly from?: Uint8Array; readonly to?: Uint8Array },
): Generator<[Uint8Array, V], void, undefined> {
  for (const entry of map.entries(from)) {
    if (to !== undefined && compareBytes(entry[0], to) >= 0) return;
    yield entry;
  }
}
