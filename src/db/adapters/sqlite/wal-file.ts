// Direct access to SQLite's write-ahead log (WAL), which is unrelated to the Raft log. SQLite holds no locks on this
// file, so it is safe to open with node:fs.
//
// The file keeps its first blocks between transactions, so that a small commit succeeds while another program has filled
// the disk. Those blocks still contain old frames, which must never be replayed: if one of them were damaged, SQLite
// would apply only the frames before it, and would roll back some pages of the database. It would also apply them to
// another database that an operator has put in place. So the writer erases the header after each checkpoint
// (writer-program.ts). SQLite treats a WAL without a header as empty, and the next header has new salts, which the old
// frames do not match. See https://sqlite.org/fileformat2.html#walformat.
import { appendFileSync, closeSync, openSync, readSync } from "node:fs";
import { SMALL_COMMIT_BYTES } from "../../mvcc/index.ts";
import { sizeOf } from "../directories.ts";
import { isOutOfSpace } from "../out-of-space.ts";
import { rewriteInPlace } from "./rewrite-in-place.ts";
import { PAGE_BYTES } from "./schema.ts";

export const WAL_SUFFIX = "-wal";
/** The size of the file while the WAL is empty. It is enough for a transaction that changes 127 pages. */
export const KEPT_WAL_BYTES = SMALL_COMMIT_BYTES;
export const WAL_HEADER_BYTES = 32;
/** The two values stand for the two byte orders of the checksums. */
const MAGIC_NUMBERS = [0x377f0682, 0x377f0683];
const HEADER_SALTS_OFFSET = 16;
const FRAME_SALTS_OFFSET = 8;
const FRAME_HEADER_BYTES = 24;
const FRAME_BYTES = FRAME_HEADER_BYTES + PAGE_BYTES;

/** Returns the size of the WAL file of the database at `path`, including its unused part, or 0 if it has none. */
export function walFileBytes(path: string): number {
  return sizeOf(path + WAL_SUFFIX);
}

/**
 * Returns an upper bound for the bytes that SQLite would replay from the WAL of the database at `path`. The result is 0
 * if the WAL is empty or missing. Throws system errors.
 */
export function walBytes(path: string): number {
  const fileBytes = walFileBytes(path);
  if (fileBytes === 0) return 0;
  const descriptor = openSync(path + WAL_SUFFIX, "r");
  const read = (position: number, length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    readSync(descriptor, bytes, 0, length, position);
    return bytes;
  };
  try {
    const header = read(0, WAL_HEADER_BYTES);
    if (!MAGIC_NUMBERS.includes(header.readUInt32BE())) return 0;
    if (fileBytes > KEPT_WAL_BYTES) return fileBytes; // only frames enlarge the file
    const salts = header.readBigUInt64BE(HEADER_SALTS_OFFSET);
    for (let at = WAL_HEADER_BYTES; at < fileBytes; at += FRAME_BYTES)
      if (read(at, FRAME_HEADER_BYTES).readBigUInt64BE(FRAME_SALTS_OFFSET) !== salts) return at;
    return fileBytes;
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Extends the WAL file of an open database to KEPT_WAL_BYTES, or as far as the disk allows. Call it before the first
 * transaction. Throws system errors.
 */
export function preallocateWal(path: string): void {
  try {
    appendFileSync(path + WAL_SUFFIX, new Uint8Array(Math.max(0, KEPT_WAL_BYTES - walFileBytes(path))));
  } catch (error) {
    if (!isOutOfSpace(error)) throw error; // otherwise, the file keeps the blocks that later commits allocate
  }
}

/** Makes everything that SQLite would replay from the WAL of the database at `path` durable. Throws system errors. */
export function rewriteWal(path: string): void {
  if (walBytes(path) > 0) rewriteInPlace(path + WAL_SUFFIX);
}
