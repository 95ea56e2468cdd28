// A streaming writer for bbolt files, which needs one pass over the rows.
//
// The meta pages come first, and must name the root page before any row is known. So the file's size is fixed in
// advance as an upper bound (`boltPages`), and the root is its last page. Unused pages before it are free.
import { assert } from "../../../base/index.ts";
import type { Row } from "../storage/engine.ts";
import {
  type Bucket,
  branchPage,
  bucketsPage,
  type Child,
  ELEMENT_BYTES,
  leafPage,
  metaPage,
  PAGE_BYTES,
  PAGE_HEAD_BYTES,
  rowBytes,
} from "./pages.ts";

/** The minimum size of a full leaf. It spans many pages, so that rounding up wastes little. */
const LEAF_BYTES = 65_536;
/**
 * A full leaf is also this many times as long as its first key. Branches repeat that key, so they stay small in
 * comparison.
 */
const LEAF_KEYS = 64;
const META_PAGES = 2;
/** With keys up to this length, a branch fits one page. Only names of users and roles can be longer. */
const SHORT_KEY_BYTES = 64;
/** With fewer children per branch, a level could be as long as the one below it. */
const CHILDREN_MIN = 2;

/** A bucket that is to be written; the rows are in the byte order of their keys. */
export interface BucketRows {
  readonly name: string;
  readonly rows: Iterable<Row>;
}

/** An upper bound on the pages for these buckets. `sizeBytes` is the total of keys and values. */
export function boltPages({
  buckets,
  rows,
  sizeBytes,
}: {
  readonly buckets: number;
  readonly rows: number;
  readonly sizeBytes: number;
}): number {
  const contentBytes = rows * ELEMENT_BYTES + sizeBytes;
  const leaves = Math.floor(contentBytes / LEAF_BYTES) + buckets;
  // Two more pages per leaf: one for rounding up, and one that covers its share of the branches.
  return META_PAGES + Math.ceil(contentBytes / PAGE_BYTES) + 2 * leaves + 1;
}

/** Streams a file of exactly `pages` pages, which must be at least `boltPages`. `buckets` must be sorted by name. */
export function* writeBolt(
  buckets: Iterable<BucketRows>,
  { pages }: { readonly pages: number },
): Generator<Uint8Array, void, undefined> {
  const last = pages - 1;
  yield metaPage(0, { root: last, pages });
  yield metaPage(1, { root: last, pages });
  const written: Bucket[] = [];
  let next = META_PAGES;
  for (const { name, rows } of buckets) {
    const tree = yield* writeTree(rows, next);
    written.push({ name, root: tree.root });
    next = tree.next;
  }
  assert(next <= last, "the pages that were counted are enough");
  for (; next < last; next++) yield new Uint8Array(PAGE_BYTES);
  yield bucketsPage(last, written);
}

/** The leaves of a tree from page `next` on, then the branches above them, level by level up to the root. */
function* writeTree(
  rows: Iterable<Row>,
  next: number,
): Generator<Uint8Array, { readonly root: number; readonly next: number }, undefined> {
  let [level, free] = [[] as Child[], next];
  for (const leaf of runs(rows, rowBytes, isLeafFull)) {
    // A copy: the row's key would keep the memory of its neighbours alive until the end, half of the store in all.
    level.push({ key: new Uint8Array(leaf[0]?.[0] ?? []), page: free });
    const page = leafPage(free, leaf);
    free += page.length / PAGE_BYTES;
    yield page;
  }
  // The row that fills a branch is part of it, and should still fit. With a long key the branch takes more pages.
  const bytesMin = PAGE_BYTES - PAGE_HEAD_BYTES - ELEMENT_BYTES - SHORT_KEY_BYTES;
  while (level.length > 1) {
    const above: Child[] = [];
    const isFull = (children: readonly Child[], bytes: number) => bytes >= bytesMin && children.length >= CHILDREN_MIN;
    for (const children of runs(level, ({ key }) => ELEMENT_BYTES + key.length, isFull)) {
      above.push({ key: children[0]?.key ?? new Uint8Array(0), page: free });
      const page = branchPage(free, children);
      free += page.length / PAGE_BYTES;
      yield page;
    }
    level = above;
  }
  return { root: level[0]?.page ?? next, next: free };
}

function isLeafFull([first]: readonly Row[], bytes: number): boolean {
  return bytes >= LEAF_BYTES && bytes >= LEAF_KEYS * (first?.[0].length ?? 0);
}

/** The items in runs that end as soon as they are full; at least one run, which may be empty. */
function* runs<Item>(
  items: Iterable<Item>,
  bytesOf: (item: Item) => number,
  isFull: (run: readonly Item[], bytes: number) => boolean,
): Generator<readonly Item[], void, undefined> {
  let [run, bytes, count] = [[] as Item[], 0, 0];
  for (const item of items) {
    run.push(item);
    bytes += bytesOf(item);
    if (!isFull(run, bytes)) continue;
    yield run;
    [run, bytes, count] = [[], 0, count + 1];
  }
  if (run.length > 0 || count === 0) yield run;
}
