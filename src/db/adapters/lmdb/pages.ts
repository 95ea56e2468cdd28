// Decodes the pages of an lmdb file: its meta pages, and the nodes of its B+ trees.
//
// The offsets are those of mdb.c in lmdb-js 3, on a little-endian machine of 64 bits. Corrupt bytes cause a RangeError.

/** MDB_page_header. The offsets of the page's nodes follow it, and count from its end. */
const PAGE = { number: 0, flags: 18, offsetsLength: 20 } as const;
export const PAGE_HEADER_BYTES = 24;
const PAGE_FLAGS = { branch: 0x01, leaf: 0x02, overflow: 0x04 } as const;
/** MDB_meta, from the start of its page. */
const META = { magic: 24, version: 28, pageSize: 48, flags: 52, mainTree: 96, lastPage: 144, txnId: 152 } as const;
export const META_BYTES = 168;
/** MDB_node. It begins with the length of the value in a leaf, and with the number of a child page in a branch. */
const NODE = { flags: 4, keyLength: 6, key: 8, overflowFlag: 0x01 } as const;
/** MDB_db. */
const TREE = { depth: 6, branchPages: 8, leafPages: 16, overflowPages: 24, rows: 32, root: 40 } as const;

const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
/** MDB_OVERLAPPINGSYNC in a meta page: the page was written before its transaction was synced. */
const UNSYNCED_FLAG = 0x1000;
const PAGE_BYTES = { min: 256, max: 65_536 } as const;

export type PageKind = keyof typeof PAGE_FLAGS;

export interface Tree {
  /** The number of levels. An empty tree has none, and no root. */
  readonly depth: number;
  readonly root: number;
  readonly pages: number;
  readonly rows: number;
}

/** The state of the file after one transaction. */
export interface Meta {
  readonly txnId: number;
  readonly isSynced: boolean;
  readonly lastPage: number;
  /** Maps the name of each table to its tree. */
  readonly mainTree: Tree;
}

/** Returns the page size of the file, or undefined if `bytes` do not begin a meta page. */
export function pageSizeOf(bytes: Buffer): number | undefined {
  const isMeta = bytes.readUInt32LE(META.magic) === MAGIC && bytes.readUInt16LE(META.version) === DATA_VERSION;
  const pageSize = bytes.readUInt32LE(META.pageSize);
  const isPowerOfTwo = (pageSize & (pageSize - 1)) === 0;
  return isMeta && isPowerOfTwo && pageSize >= PAGE_BYTES.min && pageSize <= PAGE_BYTES.max ? pageSize : undefined;
}

export function decodeMeta(bytes: Buffer): Meta {
  return {
    txnId: readNumber(bytes, META.txnId),
    isSynced: (bytes.readUInt16LE(META.flags) & UNSYNCED_FLAG) === 0,
    lastPage: readNumber(bytes, META.lastPage),
    mainTree: decodeTree(bytes.subarray(META.mainTree)),
  };
}

export function decodeTree(bytes: Buffer): Tree {
  const pageCounts = [TREE.branchPages, TREE.leafPages, TREE.overflowPages].map((at) => readNumber(bytes, at));
  return {
    depth: bytes.readUInt16LE(TREE.depth),
    root: readNumber(bytes, TREE.root),
    pages: pageCounts.reduce((sum, count) => sum + count),
    rows: readNumber(bytes, TREE.rows),
  };
}

/** Whether the header of `page` has this number and kind. */
export function isPage(page: Buffer, number: number, kind: PageKind): boolean {
  return readNumber(page, PAGE.number) === number && (page.readUInt16LE(PAGE.flags) & PAGE_FLAGS[kind]) !== 0;
}

export function nodeCount(page: Buffer): number {
  return page.readUInt16LE(PAGE.offsetsLength) >> 1;
}

/** In a branch, this is a lower bound for the keys of the child. The first key of a branch has no meaning. */
export function keyAt(page: Buffer, index: number): Uint8Array {
  const node = nodeAt(page, index);
  return viewWithin(page, node + NODE.key, page.readUInt16LE(node + NODE.keyLength));
}

/** The page number of a child of a branch. */
export function childAt(page: Buffer, index: number): number {
  return readNumber(page, nodeAt(page, index));
}

/** A value of a leaf. A large one is stored in adjacent overflow pages, after the header of the first. */
export function valueAt(
  page: Buffer,
  index: number,
): Uint8Array | { readonly overflowPage: number; readonly length: number } {
  const node = nodeAt(page, index);
  const length = page.readUInt32LE(node);
  const start = node + NODE.key + page.readUInt16LE(node + NODE.keyLength);
  const isLarge = (page.readUInt16LE(node + NODE.flags) & NODE.overflowFlag) !== 0;
  return isLarge ? { overflowPage: readNumber(page, start), length } : viewWithin(page, start, length);
}

/** Unlike `subarray`, it rejects a range that exceeds `bytes`, and returns no Buffer. */
export function viewWithin(bytes: Buffer, start: number, length: number): Uint8Array {
  if (start + length > bytes.length) throw new RangeError("a row exceeds its page");
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, length);
}

function nodeAt(page: Buffer, index: number): number {
  return PAGE_HEADER_BYTES + page.readUInt16LE(PAGE_HEADER_BYTES + 2 * index);
}

/** Page numbers have 48 bits, and no count exceeds that. */
function readNumber(bytes: Buffer, offset: number): number {
  return bytes.readUIntLE(offset, 6);
}
