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
 * A full leaf must also be at least this many times as long as its first key. Branch pages repeat that key, so this
 * keeps the branches small compared with the leaves.
 */
const LEAF_TO_KEY_RATIO = 64;
const META_PAGES = 2;
/** With keys up to this length, a branch fits one page. Only names of users and roles can be longer. */
const SHORT_KEY_BYTES = 64;
/** The minimum number of children of a full branch. It ensures that each level is smaller than the level below. */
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
  // Two more pages per leaf: one for rounding up, and one that covers its share of the branches. The final page is
  // the file's root.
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
  assert(next <= last, "the precomputed page count is sufficient");
  for (; next < last; next++) yield new Uint8Array(PAGE_BYTES);
  yield bucketsPage(last, written);
}

/**
 * Yields the pages of one bucket, numbered from `firstPage`: first the leaves, then each level of branches up to the
 * root. Returns the root's page number and the next unused page number.
 */
function* writeTree(
  rows: Iterable<Row>,
  firstPage: number,
): Generator<Uint8Array, { readonly root: number; readonly next: number }, undefined> {
  let level: Child[] = [];
  let nextPage = firstPage;
  for (const leaf of runs(rows, rowBytes, isLeafFull)) {
    // Copy the key, because it shares a buffer with other rows. Keeping those buffers would retain half of the store.
    level.push({ key: new Uint8Array(firstKeyOf(leaf)), page: nextPage });
    const page = leafPage(nextPage, leaf);
    nextPage += page.length / PAGE_BYTES;
    yield page;
  }
  // A branch is closed early enough that a short key never overflows its page. A longer key may need overflow pages.
  const bytesMin = PAGE_BYTES - PAGE_HEAD_BYTES - ELEMENT_BYTES - SHORT_KEY_BYTES;
  while (level.length > 1) {
    const above: Child[] = [];
    const isFull = (children: readonly Child[], bytes: number) => bytes >= bytesMin && children.length >= CHILDREN_MIN;
    for (const children of runs(level, ({ key }) => ELEMENT_BYTES + key.length, isFull)) {
      above.push({ key: children[0]?.key ?? new Uint8Array(0), page: nextPage });
      const page = branchPage(nextPage, children);
      nextPage += page.length / PAGE_BYTES;
      yield page;
    }
    level = above;
  }
  // Even an empty bucket has one leaf, so `level` now holds exactly the root.
  return { root: level[0]?.page ?? firstPage, next: nextPage };
}

function isLeafFull(rows: readonly Row[], bytes: number): boolean {
  return bytes >= LEAF_BYTES && bytes >= LEAF_TO_KEY_RATIO * firstKeyOf(rows).length;
}

function firstKeyOf([first]: readonly Row[]): Uint8Array {
  if (first === undefined) return new Uint8Array(0);
  const [key] = first;
  return key;
}

/** Splits `items` into consecutive groups, each of which ends as soon as it `isFull`. No items give one empty group. */
function* runs<Item>(
  items: Iterable<Item>,
  bytesOf: (item: Item) => number,
  isFull: (run: readonly Item[], bytes: number) => boolean,
): Generator<readonly Item[], void, undefined> {
  let run: Item[] = [];
  let bytes = 0;
  let fullRuns = 0;
  for (const item of items) {
    run.push(item);
    bytes += bytesOf(item);
    if (!isFull(run, bytes)) continue;
    yield run;
    run = [];
    bytes = 0;
    fullRuns++;
  }
  if (run.length > 0 || fullRuns === 0) yield run;
}
