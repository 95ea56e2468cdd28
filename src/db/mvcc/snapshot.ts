// Writes and loads Raft snapshots of the store, for followers that need log entries that were already compacted. The
// format is described in docs/internals/storage-format.md.

import { concatBytes, crc32c, viewOf } from "../../base/index.ts";
import { bytesOf, compareBytes, NO_BYTES } from "./bytes.ts";
import { COMMIT_BYTES, type Engine, type EngineView, TABLES, type Write } from "./storage/engine.ts";

const MAGIC = bytesOf("KEELSNAP");
const FORMAT_VERSION = 1;
/** The size of the header: MAGIC, and the format version (4 bytes). */
const HEADER_BYTES = 12;
/** The size of a row's header: the table number (1 byte), the key length and the value length (4 bytes each). */
const ROW_HEAD_BYTES = 9;
/** The trailer is this byte in place of a table number, and then the CRC of the header and all rows (4 bytes). */
const END_OF_ROWS = 0xff;
const TRAILER_BYTES = 5;
/** A loader commits after this many rows, or after COMMIT_BYTES. */
const COMMIT_ROWS = 10_000;

/**
 * Streams the rows of `view` in chunks of about `chunkBytes`. Rows of the "key" table from `keysTo` on are left out.
 * Closes the view at the end, even if iteration stops early.
 */
export function* writeSnapshot(
  view: EngineView,
  { keysTo, chunkBytes }: { readonly keysTo: Uint8Array; readonly chunkBytes: number },
): Generator<Uint8Array, void, undefined> {
  try {
    let crc = 0;
    for (const chunk of chunks(view, { keysTo, chunkBytes })) {
      crc = crc32c(chunk, { before: crc });
      yield chunk;
    }
    const trailer = new Uint8Array(TRAILER_BYTES);
    trailer[0] = END_OF_ROWS;
    new DataView(trailer.buffer).setUint32(1, crc);
    yield trailer;
  } finally {
    view.close();
  }
}

function* chunks(
  view: EngineView,
  { keysTo, chunkBytes }: { readonly keysTo: Uint8Array; readonly chunkBytes: number },
): Generator<Uint8Array, void, undefined> {
  const header = new Uint8Array(HEADER_BYTES);
  header.set(MAGIC);
  new DataView(header.buffer).setUint32(MAGIC.length, FORMAT_VERSION);
  let chunk: Chunk = { start: header, rows: [], length: HEADER_BYTES };
  for (const [tableNumber, table] of TABLES.entries()) {
    for (const [key, value] of view.range(table, table === "key" ? { to: keysTo } : {})) {
      chunk.rows.push({ table: tableNumber, key, value });
      chunk.length += ROW_HEAD_BYTES + key.length + value.length;
      if (chunk.length < chunkBytes) continue;
      yield encodeChunk(chunk);
      chunk = { start: NO_BYTES, rows: [], length: 0 };
    }
  }
  if (chunk.length > 0) yield encodeChunk(chunk);
}

/** A chunk that is being assembled. `start` precedes the rows: the snapshot header in the first chunk, else empty. */
interface Chunk {
  readonly start: Uint8Array;
  readonly rows: { readonly table: number; readonly key: Uint8Array; readonly value: Uint8Array }[];
  length: number;
}

function encodeChunk({ start, rows, length }: Chunk): Uint8Array {
  const bytes = new Uint8Array(length);
  const fields = viewOf(bytes);
  bytes.set(start);
  let at = start.length;
  for (const { table, key, value } of rows) {
    fields.setUint8(at, table);
    fields.setUint32(at + 1, key.length);
    fields.setUint32(at + 5, value.length);
    bytes.set(key, at + ROW_HEAD_BYTES);
    bytes.set(value, at + ROW_HEAD_BYTES + key.length);
    at += ROW_HEAD_BYTES + key.length + value.length;
  }
  return bytes;
}

/** The reason why a snapshot is invalid. The rows loaded so far must be discarded. */
export type SnapshotFault = "not a snapshot" | "format version not known" | "damaged" | "incomplete";

/** Fills a new engine from the chunks of a snapshot, whatever their boundaries. */
export class SnapshotLoader {
  private readonly engine: Engine;
  /** The bytes that were received but not parsed yet. */
  private rest: Uint8Array = new Uint8Array(0);
  private writes: Write[] = [];
  private writesBytes = 0;
  private crc = 0;
  private state: "header" | "rows" | "complete" = "header";
  private fault: SnapshotFault | undefined;

  /** `engine` must be empty. */
  constructor(engine: Engine) {
    this.engine = engine;
  }

  /** Consumes the next chunk. Returns a fault if the snapshot is invalid; further chunks are then ignored. */
  push(chunk: Uint8Array): SnapshotFault | undefined {
    if (this.fault !== undefined) return this.fault;
    this.rest = this.rest.length === 0 ? new Uint8Array(chunk) : concatBytes([this.rest, chunk]);
    let taken = this.take();
    while (taken > 0) {
      this.rest = this.rest.subarray(taken);
      taken = this.take();
    }
    return this.fault;
  }

  /**
   * Commits the remaining rows, which may not be durable yet. Returns a fault instead if the snapshot is invalid or
   * incomplete.
   */
  finish(): SnapshotFault | undefined {
    if (this.fault === undefined && this.state !== "complete") this.fault = "incomplete";
    if (this.fault === undefined) this.commit();
    return this.fault;
  }

  /**
   * Parses the header, rows or trailer at the start of `rest`. Returns the number of bytes consumed, which is 0 if more
   * input is needed or the input is invalid.
   */
  private take(): number {
    const fields = viewOf(this.rest);
    if (this.state === "complete") return this.rest.length === 0 ? 0 : this.fail("damaged");
    if (this.state === "header") return this.rest.length < HEADER_BYTES ? 0 : this.takeHeader(fields);
    if (this.rest[0] === END_OF_ROWS) return this.rest.length < TRAILER_BYTES ? 0 : this.takeTrailer(fields);
    return this.takeRows(fields);
  }

  private takeHeader(fields: DataView): number {
    if (compareBytes(this.rest.subarray(0, MAGIC.length), MAGIC) !== 0) return this.fail("not a snapshot");
    if (fields.getUint32(MAGIC.length) !== FORMAT_VERSION) return this.fail("format version not known");
    this.state = "rows";
    return this.addToChecksum(HEADER_BYTES);
  }

  /** Parses all complete rows. They share the chunk's memory, because copying each row would dominate the load time. */
  private takeRows(fields: DataView): number {
    const { rest } = this;
    let at = 0;
    while (at + ROW_HEAD_BYTES <= rest.length && rest[at] !== END_OF_ROWS) {
      const table = TABLES[fields.getUint8(at)];
      if (table === undefined) return this.fail("damaged");
      const keyBytes = fields.getUint32(at + 1);
      const valueBytes = fields.getUint32(at + 5);
      const valueAt = at + ROW_HEAD_BYTES + keyBytes;
      const end = valueAt + valueBytes;
      if (rest.length < end) break;
      this.writes.push({ table, key: rest.subarray(at + ROW_HEAD_BYTES, valueAt), value: rest.subarray(valueAt, end) });
      this.writesBytes += end - at;
      if (this.writes.length >= COMMIT_ROWS || this.writesBytes >= COMMIT_BYTES) this.commit();
      at = end;
    }
    return this.addToChecksum(at);
  }

  private takeTrailer(fields: DataView): number {
    if (fields.getUint32(1) !== this.crc) return this.fail("damaged");
    this.state = "complete";
    return TRAILER_BYTES;
  }

  /** Adds the next `length` bytes to the checksum, and returns `length`. */
  private addToChecksum(length: number): number {
    this.crc = crc32c(this.rest, { before: this.crc, to: length });
    return length;
  }

  /** Records a fault. Returns 0 as the number of bytes consumed, which stops the parsing. */
  private fail(fault: SnapshotFault): 0 {
    this.fault = fault;
    return 0;
  }

  private commit(): void {
    this.engine.commit(this.writes);
    this.writes = [];
    this.writesBytes = 0;
  }
}
