// Writes a bbolt file from beginning to end in one pass over the rows, so that it can be streamed.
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

/** A leaf is full when it has so many bytes: a run of pages, so that little is lost by rounding up. */
const LEAF_BYTES = 65_536;
/** A leaf is also so many times longer than its first key, so that the branches, which repeat that key, stay short beside the leaves. */
const LEAF_KEYS = 64;
const META_PAGES = 2;
/** Keys up to this length, which all but user and role names have, leave a branch in one page. */
const SHORT_KEY_BYTES = 64;
/** With fewer children per branch, a level could be as long as the one below it. */
const CHILDREN_MIN = 2;

/** A bucket that is to be written; the rows are in the byte order of their keys. */
export interface BucketRows {
  readonly name: string;
  readonly rows: Iterable<Row>;
}

/** How many pages are enough for buckets with so many rows, whose keys and values have so many bytes. */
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
  // For each leaf a page that it rounds up to, and one that is more than its share of the branches above.
  return META_PAGES + Math.ceil(contentBytes / PAGE_BYTES) + 2 * leaves + 1;
}

/**
 * The file, which has `pages` pages: as `boltPages` says, or more. `buckets` are in the order of their names. The page that names them is the
 * last: only there all is known, and the first pages can point to it from the beginning. What is left over before it is free.
 */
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
    level.push({ key: leaf[0]?.[0] ?? new Uint8Array(0), page: free });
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
