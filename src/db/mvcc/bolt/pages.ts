// The page formats of bbolt, etcd's storage engine. All numbers are little-endian, and every page has a 16-byte header.
import { bytesOf } from "../bytes.ts";
import type { Row } from "../storage/engine.ts";

export const PAGE_BYTES = 4096;
export const PAGE_HEAD_BYTES = 16;
/** The size of an element, which holds a row's offset and lengths. One element per row follows the page header. */
export const ELEMENT_BYTES = 16;
/** The size of a bucket's value: its root page, and an unused sequence number. */
export const BUCKET_BYTES = 16;
export const META_BYTES = 64;

/** The page types, as stored in the flags of the page header. */
export const BRANCH = 1;
export const LEAF = 2;
const META = 4;
/** Marks a row of a leaf page as a bucket. */
export const IS_BUCKET = 1;

export const MAGIC = 0xed0cdaed;
export const VERSION = 2;
/** Marks the free list as absent. bbolt then rebuilds it when it opens the file. */
const NO_FREE_LIST = 0xffff_ffff_ffff_ffffn;

const FNV_OFFSET = 0xcbf29ce484222325n;
const FNV_PRIME = 0x100000001b3n;

/** An entry of a branch page: the first key in a child's subtree, and the child's page number. */
export interface Child {
  readonly key: Uint8Array;
  readonly page: number;
}

/** A bucket by name, with its root page. */
export interface Bucket {
  readonly name: string;
  readonly root: number;
}

/** Encodes one of the two meta pages at the start of a file of `pages` pages. Both point to the same root page. */
export function metaPage(
  number: 0 | 1,
  { root, pages }: { readonly root: number; readonly pages: number },
): Uint8Array {
  const page = startPage(number, { flags: META, count: 0, pages: 1 });
  const fields = new DataView(page.buffer, PAGE_HEAD_BYTES);
  fields.setUint32(0, MAGIC, true);
  fields.setUint32(4, VERSION, true);
  fields.setUint32(8, PAGE_BYTES, true);
  fields.setBigUint64(16, BigInt(root), true);
  fields.setBigUint64(32, NO_FREE_LIST, true);
  fields.setBigUint64(40, BigInt(pages), true);
  fields.setBigUint64(48, BigInt(number), true); // transaction id: the higher one wins
  fields.setBigUint64(56, metaChecksum(page.subarray(PAGE_HEAD_BYTES)), true);
  return page;
}

/** FNV-1a over the bytes before the checksum in a meta page. */
export function metaChecksum(meta: Uint8Array): bigint {
  let hash = FNV_OFFSET;
  for (const byte of meta.subarray(0, META_BYTES - 8)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV_PRIME);
  return hash;
}

/** Encodes a leaf page, with as many overflow pages as its rows need. */
export function leafPage(number: number, rows: readonly Row[]): Uint8Array {
  return rowsPage(number, rows, 0);
}

/** Encodes the root leaf, which maps each bucket's name to its root page. `buckets` must be sorted by name. */
export function bucketsPage(number: number, buckets: readonly Bucket[]): Uint8Array {
  const rows = buckets.map(({ name, root }): Row => {
    const value = new Uint8Array(BUCKET_BYTES);
    new DataView(value.buffer).setBigUint64(0, BigInt(root), true);
    return [bytesOf(name), value];
  });
  return rowsPage(number, rows, IS_BUCKET);
}

export function branchPage(number: number, children: readonly Child[]): Uint8Array {
  const bytes = children.reduce((sum, { key }) => sum + ELEMENT_BYTES + key.length, PAGE_HEAD_BYTES);
  const page = startPage(number, { flags: BRANCH, count: children.length, pages: pagesOf(bytes) });
  const fields = new DataView(page.buffer);
  let keyOffset = PAGE_HEAD_BYTES + children.length * ELEMENT_BYTES;
  for (const [index, child] of children.entries()) {
    const elementOffset = PAGE_HEAD_BYTES + index * ELEMENT_BYTES;
    fields.setUint32(elementOffset, keyOffset - elementOffset, true);
    fields.setUint32(elementOffset + 4, child.key.length, true);
    fields.setBigUint64(elementOffset + 8, BigInt(child.page), true);
    page.set(child.key, keyOffset);
    keyOffset += child.key.length;
  }
  return page;
}

/** Encodes a leaf page. `rowFlags` is IS_BUCKET if the rows are buckets, and 0 if they are plain data. */
function rowsPage(number: number, rows: readonly Row[], rowFlags: number): Uint8Array {
  const bytes = rows.reduce((sum, row) => sum + rowBytes(row), PAGE_HEAD_BYTES);
  const page = startPage(number, { flags: LEAF, count: rows.length, pages: pagesOf(bytes) });
  const fields = new DataView(page.buffer);
  let keyOffset = PAGE_HEAD_BYTES + rows.length * ELEMENT_BYTES;
  for (const [index, [key, value]] of rows.entries()) {
    const elementOffset = PAGE_HEAD_BYTES + index * ELEMENT_BYTES;
    fields.setUint32(elementOffset, rowFlags, true);
    fields.setUint32(elementOffset + 4, keyOffset - elementOffset, true);
    fields.setUint32(elementOffset + 8, key.length, true);
    fields.setUint32(elementOffset + 12, value.length, true);
    page.set(key, keyOffset);
    page.set(value, keyOffset + key.length);
    keyOffset += key.length + value.length;
  }
  return page;
}

/** The bytes that a row takes in a leaf. */
export function rowBytes([key, value]: Row): number {
  return ELEMENT_BYTES + key.length + value.length;
}

/** The number of pages for this many bytes. */
function pagesOf(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}

/**
 * Allocates a page with its overflow pages, and writes the header: page number, type, element count, overflow count.
 */
function startPage(
  number: number,
  { flags, count, pages }: { readonly flags: number; readonly count: number; readonly pages: number },
): Uint8Array<ArrayBuffer> {
  const page = new Uint8Array(pages * PAGE_BYTES);
  const fields = new DataView(page.buffer);
  fields.setBigUint64(0, BigInt(number), true);
  fields.setUint16(8, flags, true);
  fields.setUint16(10, count, true);
  fields.setUint32(12, pages - 1, true);
  return page;
}
