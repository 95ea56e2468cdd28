// Checks of an lmdb file that read it directly. lmdb trusts its file: a bad meta page or a page beyond the end would
// crash the process.
//
// The offsets are those of mdb.c in lmdb-js, on a little-endian machine of 64 bits.
import { closeSync, existsSync, fstatSync, openSync, readSync, truncateSync } from "node:fs";
import { CorruptionError } from "../../wal/index.ts";

/** MDB_page_header. The offsets of the page's nodes follow it, and count from its end. */
const PAGE = { flags: 18, offsetsLength: 20, headerBytes: 24, branchFlag: 0x01 } as const;
/** MDB_meta, from the start of its page. */
const META = { magic: 24, version: 28, pageSize: 48, freeTree: 48, mainTree: 96, lastPage: 144, bytes: 168 } as const;
/** MDB_node. In a branch, its first 6 bytes are the number of a child. */
const NODE = { flags: 4, keyLength: 6, key: 8, overflowFlag: 0x01, treeFlag: 0x02 } as const;
/** MDB_db. */
const TREE = { depth: 6, root: 40 } as const;
/** MDB_ovpage: where a large value is. */
const OVERFLOW = { first: 0, count: 16 } as const;

const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;

/** The state that lmdb has opened. */
export interface OpenedState {
  readonly pageSize: number;
  readonly lastPageNumber: number;
  readonly lastTxnId: number;
}

/**
 * Matches lmdb's errors for a corrupt page. BAD_TXN reports a row with impossible flags, or a read that follows a
 * corrupt page: lmdb-js doesn't throw every error, and only a corrupt page invalidates a read transaction.
 */
const BAD_PAGE = /\bMDB_(PAGE_NOTFOUND|CORRUPTED|INVALID|CURSOR_FULL|BAD_TXN)\b|^Invalid key size/;

/** Converts an lmdb error about a corrupt page to a CorruptionError. Other errors are returned unchanged. */
export function pageError(path: string, error: unknown): unknown {
  const isBadPage = error instanceof Error && BAD_PAGE.test(error.message);
  return isBadPage ? new CorruptionError(path, `the store is damaged: ${error.message}`) : error;
}

/** Checks both meta pages. A missing or empty file passes. Throws CorruptionError, or a system error. */
export function checkMetaPages(path: string): void {
  if (!existsSync(path)) return;
  withOpenFile(path, (descriptor, size) => {
    if (size === 0) return;
    const first = readAt(descriptor, 0, META.bytes);
    const pageSize = first.readUInt32LE(META.pageSize);
    const isFirstValid = isMeta(first) && pageSize >= 256 && pageSize <= 65_536 && size >= 2 * pageSize;
    if (!isFirstValid || !isMeta(readAt(descriptor, pageSize, META.bytes)))
      throw new CorruptionError(path, "the file has no valid lmdb header");
  });
}

/**
 * Checks that the file contains every page in use. Throws CorruptionError, or a system error.
 *
 * An intact file may end before its last page, because lmdb counts a page that a transaction allocates and frees again,
 * but never writes it. Only for such a short file are the trees scanned for references to missing pages.
 */
export function requireNotTruncated(path: string, state: OpenedState): void {
  withOpenFile(path, (descriptor, size) => {
    const { pageSize, lastPageNumber, lastTxnId } = state;
    const fullSize = (lastPageNumber + 1) * pageSize;
    if (size >= fullSize) return;
    const readPage = (number: number): Buffer => readAt(descriptor, number * pageSize, pageSize);
    const meta = readPage(lastTxnId % 2); // transactions write the two meta pages in turn
    const roots = [...rootOf(meta, META.freeTree), ...rootOf(meta, META.mainTree)];
    if (!areAllPagesPresent(roots, { pages: Math.floor(size / pageSize), readPage }))
      throw new CorruptionError(path, `it has ${size} bytes, but should have ${fullSize}`);
  });
}

/**
 * Truncates the pages that a failed transaction wrote beyond the last page recorded in the meta pages. The file must be
 * closed. Throws CorruptionError, or a system error.
 */
export function truncateUnused(path: string): void {
  checkMetaPages(path);
  withOpenFile(path, (descriptor, size) => {
    const pageSize = readAt(descriptor, 0, META.bytes).readUInt32LE(META.pageSize);
    const lastPages = [0, pageSize].map((at) => readPageNumber(readAt(descriptor, at, META.bytes), META.lastPage));
    const usedBytes = (Math.max(...lastPages) + 1) * pageSize;
    if (usedBytes < size) truncateSync(path, usedBytes);
  });
}

/** Whether every page reachable from `roots` is among the first `pages` pages. */
function areAllPagesPresent(
  roots: readonly number[],
  { pages, readPage }: { readonly pages: number; readonly readPage: (number: number) => Buffer },
): boolean {
  const unread = [...roots];
  for (let number = unread.pop(), read = 0; number !== undefined; number = unread.pop()) {
    // More reads than pages means that corruption has created a cycle.
    if (number >= pages || ++read > pages) return false;
    const { children, overflowEnd } = referencesOf(readPage(number));
    if (overflowEnd > pages) return false;
    unread.push(...children);
  }
  return true;
}

/** Returns the child pages of `page`, and the page number just past its last overflow page. */
function referencesOf(page: Buffer): { readonly children: readonly number[]; readonly overflowEnd: number } {
  const isBranch = (page.readUInt16LE(PAGE.flags) & PAGE.branchFlag) !== 0;
  const children: number[] = [];
  let overflowEnd = 0;
  for (let offset = 0; offset < page.readUInt16LE(PAGE.offsetsLength); offset += 2) {
    const node = PAGE.headerBytes + page.readUInt16LE(PAGE.headerBytes + offset);
    const flags = page.readUInt16LE(node + NODE.flags);
    const value = node + NODE.key + page.readUInt16LE(node + NODE.keyLength);
    if (isBranch) children.push(readPageNumber(page, node));
    else if (flags & NODE.treeFlag) children.push(...rootOf(page, value));
    else if (flags & NODE.overflowFlag) {
      const end = readPageNumber(page, value + OVERFLOW.first) + readPageNumber(page, value + OVERFLOW.count);
      overflowEnd = Math.max(overflowEnd, end);
    }
  }
  return { children, overflowEnd };
}

/** An empty tree has no root. */
function rootOf(page: Buffer, tree: number): number[] {
  return page.readUInt16LE(tree + TREE.depth) === 0 ? [] : [readPageNumber(page, tree + TREE.root)];
}

/** Page numbers have 48 bits. */
function readPageNumber(page: Buffer, offset: number): number {
  return page.readUIntLE(offset, 6);
}

function isMeta(page: Buffer): boolean {
  return page.readUInt32LE(META.magic) === MAGIC && page.readUInt16LE(META.version) === DATA_VERSION;
}

/** Bytes beyond the end of the file are 0. */
function readAt(descriptor: number, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  readSync(descriptor, bytes, 0, length, position);
  return bytes;
}

function withOpenFile(path: string, check: (descriptor: number, size: number) => void): void {
  const descriptor = openSync(path, "r");
  try {
    check(descriptor, fstatSync(descriptor).size);
  } finally {
    closeSync(descriptor);
  }
}
