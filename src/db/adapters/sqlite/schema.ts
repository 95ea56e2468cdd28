// The layout of a store in SQLite, and the size that rows have in it.
import { type Row, TABLES } from "../../mvcc/index.ts";

/** A compromise: larger pages suit large values, but every scattered change rewrites a whole page. */
export const PAGE_BYTES = 8192;

/**
 * Creates the tables of a new file. They are ordinary tables with a separate index, because WITHOUT ROWID makes the
 * file up to four times as large for values of about 1 KB. An integer key could not hold a revision and its
 * sub-revision.
 */
export const CREATE_TABLES = `
  PRAGMA page_size = ${PAGE_BYTES};
  PRAGMA auto_vacuum = NONE;
  BEGIN;
  ${TABLES.map((table) => `CREATE TABLE [${table}] (k BLOB PRIMARY KEY, v BLOB NOT NULL);`).join("\n")}
  COMMIT;`;

/** The size of a typical key's entry in the index, including the unused part of the index pages. */
export const INDEX_ENTRY_BYTES = 32;
const PAGE_HEADER_BYTES = 8;
const ROW_HEADER_BYTES = 12;
/** The part of a large row that always stays in its leaf page. */
const LEAF_BYTES_MIN = PAGE_BYTES / 8;

/** Estimates the size of the pages that `rows` occupy when they are inserted in key order. */
export function estimateDataBytes(rows: Iterable<Row>): number {
  const usableBytes = PAGE_BYTES - PAGE_HEADER_BYTES;
  let bytes = 0;
  for (const [key, value] of rows) {
    // A large row fills whole overflow pages. The remainder shares a leaf page with similar rows.
    const rowBytes = ROW_HEADER_BYTES + key.length + value.length;
    const overflowPages = Math.floor(rowBytes / usableBytes);
    const leafBytes = overflowPages === 0 ? rowBytes : Math.max(LEAF_BYTES_MIN, rowBytes % usableBytes);
    const rowsPerLeaf = Math.floor(usableBytes / leafBytes);
    bytes += (overflowPages + 1 / rowsPerLeaf) * PAGE_BYTES + INDEX_ENTRY_BYTES;
  }
  return Math.ceil(bytes);
}
