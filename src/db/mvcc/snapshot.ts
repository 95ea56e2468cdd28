// A store as a stream of bytes, for members that need compacted entries. Format: docs/internals/storage-format.md.

import { concatBytes, crc32c, viewOf } from "../../base/index.ts";
import { bytesOf, compareBytes } from "./bytes.ts";
import { type Engine, type EngineView, TABLES, type Write } from "./storage/engine.ts";

const MAGIC = bytesOf("KEELSNAP");
const FORMAT_VERSION = 1;
const HEADER_BYTES = 12;
/** Before a row: its table (1 byte), the lengths of key and value (4 bytes each). */
const ROW_HEAD_BYTES = 9;
const END_OF_ROWS = 0xff;
const TRAILER_BYTES = 5;
/** A loader commits after this many rows or bytes. */
const COMMIT_ROWS = 10_000;
const COMMIT_BYTES = 4 * 1024 * 1024;

/**
 * Streams the rows of `view` in chunks of about `chunkBytes`; of the table "key", only those below `keysTo`. Closes the
 * view at the end, even if iteration stops early.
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
  let [parts, length] = [[header] as Uint8Array[], HEADER_BYTES];
  for (const [number, table] of TABLES.entries()) {
    for (const [key, value] of view.range(table, table === "key" ? { to: keysTo } : {})) {
      const head = new Uint8Array(ROW_HEAD_BYTES);
      const fields = new DataView(head.buffer);
      fields.setUint8(0, number);
      fields.setUint32(1, key.length);
      fields.setUint32(5, value.length);
      parts.push(head, key, value);
      length += ROW_HEAD_BYTES + key.length + value.length;
      if (length < chunkBytes) continue;
      yield concatBytes(parts);
      [parts, length] = [[], 0];
    }
  }
  if (length > 0) yield concatBytes(parts);
}

/** The fault of an invalid snapshot. The rows loaded so far must be discarded. */
export type SnapshotFault = "not a snapshot" | "format version not known" | "damaged" | "incomplete";

/** Fills a new engine from the chunks of a snapshot, whatever their boundaries. */
export class SnapshotLoader {
  private readonly engine: Engine;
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

  /** Consumes the next chunk. After a fault, further chunks are ignored. */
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
   * Returns a fault unless the snapshot was complete. If it was, all rows are committed, but may not be durable yet.
   */
  finish(): SnapshotFault | undefined {
    if (this.fault === undefined && this.state !== "complete") this.fault = "incomplete";
    if (this.fault === undefined) this.commit();
    return this.fault;
  }

  /** Parses the next header, row or trailer. Returns its length; 0 if it is incomplete or invalid. */
  private take(): number {
    const fields = viewOf(this.rest);
    if (this.state === "complete") return this.rest.length === 0 ? 0 : this.fail("damaged");
    if (this.state === "header") return this.rest.length < HEADER_BYTES ? 0 : this.takeHeader(fields);
    if (this.rest[0] === END_OF_ROWS) return this.rest.length < TRAILER_BYTES ? 0 : this.takeTrailer(fields);
    return this.rest.length < ROW_HEAD_BYTES ? 0 : this.takeRow(fields);
  }

  private takeHeader(fields: DataView): number {
    if (compareBytes(this.rest.subarray(0, MAGIC.length), MAGIC) !== 0) return this.fail("not a snapshot");
    if (fields.getUint32(MAGIC.length) !== FORMAT_VERSION) return this.fail("format version not known");
    this.state = "rows";
    return this.counted(HEADER_BYTES);
  }

  private takeRow(fields: DataView): number {
    const table = TABLES[fields.getUint8(0)];
    if (table === undefined) return this.fail("damaged");
    const valueAt = ROW_HEAD_BYTES + fields.getUint32(1);
    const end = valueAt + fields.getUint32(5);
    if (this.rest.length < end) return 0;
    this.writes.push({ table, key: this.rest.slice(ROW_HEAD_BYTES, valueAt), value: this.rest.slice(valueAt, end) });
    this.writesBytes += end;
    if (this.writes.length >= COMMIT_ROWS || this.writesBytes >= COMMIT_BYTES) this.commit();
    return this.counted(end);
  }

  private takeTrailer(fields: DataView): number {
    if (fields.getUint32(1) !== this.crc) return this.fail("damaged");
    this.state = "complete";
    return TRAILER_BYTES;
  }

  private counted(length: number): number {
    this.crc = crc32c(this.rest, { before: this.crc, to: length });
    return length;
  }

  private fail(fault: SnapshotFault | undefined): 0 {
    this.fault = fault;
    return 0;
  }

  private commit(): void {
    this.engine.commit(this.writes);
    this.writes = [];
    this.writesBytes = 0;
  }
}
