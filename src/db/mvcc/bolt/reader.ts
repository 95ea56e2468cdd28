// A reader for the buckets of a bbolt file, written by us or by etcd.
//
// It reads the following little-endian fields, each listed with its byte offset:
//
//   page header      0 page number, 8 page type, 10 element count, 12 overflow page count
//   branch element   8 child page
//   leaf element     0 flags, 4 distance from the element to its key, 8 key length, 12 value length
//   bucket value     0 root page
//   meta             0 magic, 4 version, 8 page size, 16 root page, 48 transaction id, 56 checksum
import { viewOf } from "../../../base/index.ts";
import { bytesOf, compareBytes } from "../bytes.ts";
import type { Row } from "../storage/engine.ts";
import {
  BRANCH,
  BUCKET_BYTES,
  ELEMENT_BYTES,
  IS_BUCKET,
  LEAF,
  MAGIC,
  META_BYTES,
  metaChecksum,
  PAGE_HEAD_BYTES,
  VERSION,
} from "./pages.ts";

/** Returns `length` bytes from offset `at`; fewer at the end of the file. */
export type ReadFile = (at: number, length: number) => Uint8Array;

/** The file is damaged, or isn't a bbolt file. */
export class BoltError extends Error {
  override readonly name = "BoltError";
}

/** A limit above the depth of any real tree. It stops the recursion if the pages of a corrupt file form a cycle. */
const DEPTH_MAX = 32;
const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 65_536;

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly transaction: bigint;
}

/** A row, with the offset of its value in the file. */
export interface LocatedRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly valueOffset: number;
}

/** A page, with its offset in the file. */
interface Page {
  readonly bytes: Uint8Array;
  readonly offset: number;
}

/** An open bbolt file. The constructor and all methods throw BoltError if the file is corrupt. */
export class BoltFile {
  private readonly read: ReadFile;
  private readonly meta: Meta;

  constructor(read: ReadFile) {
    this.read = read;
    this.meta = newestMeta(read);
  }

  /** The rows of a bucket in the order of their keys; none if there is no such bucket. */
  *rows(bucket: string): Generator<Row, void, undefined> {
    for (const { key, value } of this.locatedRows(bucket)) yield [key, value];
  }

  /** Like `rows`, for a caller that reads values again later instead of keeping them in memory. */
  *locatedRows(bucket: string): Generator<LocatedRow, void, undefined> {
    const root = this.rootOf(bucket);
    if (root !== undefined) yield* this.elements(root, 0);
  }

  /** The highest key of a bucket, if it has any. */
  lastKey(bucket: string): Uint8Array | undefined {
    const root = this.rootOf(bucket);
    const [last] = root === undefined ? [] : this.elements(root, 0, "descending");
    return last?.key;
  }

  private rootOf(bucket: string): Page | undefined {
    const name = bytesOf(bucket);
    for (const { flags, key, value, valueOffset } of this.elements(this.page(this.meta.root), 0)) {
      if ((flags & IS_BUCKET) === 0 || compareBytes(key, name) !== 0) continue;
      const root = numberAt(value, 0);
      // Root page 0 marks an inline bucket, whose only leaf follows the bucket header in the value.
      const inline = { bytes: value.subarray(BUCKET_BYTES), offset: valueOffset + BUCKET_BYTES };
      return root === 0 ? inline : this.page(root);
    }
    return undefined;
  }

  /** Reads a page with its overflow pages. */
  private page(number: number): Page {
    const { pageBytes } = this.meta;
    const offset = number * pageBytes;
    const first = this.read(offset, pageBytes);
    if (first.length < pageBytes || numberAt(first, 0) !== number) throw new BoltError(`page ${number} is damaged`);
    const overflowPages = viewOf(first).getUint32(12, true);
    return { bytes: overflowPages === 0 ? first : this.read(offset, (overflowPages + 1) * pageBytes), offset };
  }

  /** Yields the leaf elements of the subtree at `page`, in key order. */
  private *elements(
    page: Page,
    depth: number,
    order: "ascending" | "descending" = "ascending",
  ): Generator<Element, void, undefined> {
    const { bytes } = page;
    if (bytes.length < PAGE_HEAD_BYTES || depth > DEPTH_MAX) throw new BoltError("the page tree is corrupt");
    const fields = viewOf(bytes);
    const pageType = fields.getUint16(8, true);
    const count = fields.getUint16(10, true);
    if (pageType !== LEAF && pageType !== BRANCH)
      throw new BoltError(`a tree page has the unexpected type ${pageType}`);
    for (let index = 0; index < count; index++) {
      const at = PAGE_HEAD_BYTES + (order === "ascending" ? index : count - 1 - index) * ELEMENT_BYTES;
      if (at + ELEMENT_BYTES > bytes.length) throw new BoltError("a page is truncated");
      if (pageType === LEAF) yield leafElement(page, at);
      else yield* this.elements(this.page(numberAt(bytes, at + 8)), depth + 1, order);
    }
  }
}

interface Element extends LocatedRow {
  readonly flags: number;
}

function leafElement({ bytes, offset }: Page, at: number): Element {
  const fields = viewOf(bytes);
  const keyAt = at + fields.getUint32(at + 4, true);
  const valueAt = keyAt + fields.getUint32(at + 8, true);
  const end = valueAt + fields.getUint32(at + 12, true);
  if (end > bytes.length) throw new BoltError("a row is outside of its page");
  return {
    flags: fields.getUint32(at, true),
    key: bytes.slice(keyAt, valueAt),
    value: bytes.slice(valueAt, end),
    valueOffset: offset + valueAt,
  };
}

/** The intact meta page with the highest transaction id. */
function newestMeta(read: ReadFile): Meta {
  const first = metaAt(read, 0);
  // The second page's offset is the page size. If the first page is damaged, try every size.
  const offsets = first === undefined ? pageSizes() : [first.pageBytes];
  const metas = [first, ...offsets.map((offset) => metaAt(read, offset))].filter((meta) => meta !== undefined);
  const [newest] = metas.sort((a, b) => (a.transaction < b.transaction ? 1 : -1));
  if (newest === undefined) throw new BoltError("it is not in etcd's snapshot format");
  return newest;
}

function pageSizes(): readonly number[] {
  const sizes: number[] = [];
  for (let size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) sizes.push(size);
  return sizes;
}

function metaAt(read: ReadFile, at: number): Meta | undefined {
  const meta = read(at + PAGE_HEAD_BYTES, META_BYTES);
  if (meta.length < META_BYTES) return undefined;
  const fields = viewOf(meta);
  if (fields.getUint32(0, true) !== MAGIC || fields.getUint32(4, true) !== VERSION) return undefined;
  if (fields.getBigUint64(56, true) !== metaChecksum(meta)) return undefined;
  return {
    pageBytes: fields.getUint32(8, true),
    root: numberAt(meta, 16),
    transaction: fields.getBigUint64(48, true),
  };
}

function numberAt(bytes: Uint8Array, at: number): number {
  if (at + 8 > bytes.length) throw new BoltError("a number is truncated");
  return Number(viewOf(bytes).getBigUint64(at, true));
}
