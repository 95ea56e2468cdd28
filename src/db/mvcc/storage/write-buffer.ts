// Writes that aren't committed to the engine yet. Reads see the engine with these writes on top.
import { crc32c } from "../../../base/index.ts";
import { bytesOf, compareBytes, type KeyText, textOf } from "../bytes.ts";
import type { StoredKeyValue } from "../key-value.ts";
import { entriesWithin, type SortedMap, sortedByBytes } from "../sorted-map.ts";
import { AppendedRows } from "./appended-rows.ts";
import { type Bounds, type Engine, type EngineReader, type Row, TABLES, type Table, type Write } from "./engine.ts";
import { rowsAfter } from "./sorted-writes.ts";

type Pending = SortedMap<Uint8Array, Write>;

/** The row of the table "meta" that holds the checksum of all others. */
const CHECKSUM_KEY = bytesOf("checksum");
/** The summaries of up to so many large versions stay in memory: about 2 MiB. */
const LARGE = { bytesMin: 16 * 1024, rowsMax: 20_000 };

/** What a row adds to the totals. */
interface RowSummary {
  readonly bytes: number;
  readonly checksum: number;
}

/** Collects writes for one large commit. Acknowledgements wait for the log, not for the engine. */
export class WriteBuffer implements EngineReader {
  private readonly engine: Engine;
  /** New rows of "key". They come in order, so they need no tree. */
  private readonly appended = new AppendedRows();
  /**
   * The number of those that were committed ahead. They are dropped once they are half of all, so that a chunk
   * doesn't shift all other rows.
   */
  private ahead = 0;
  /** All other writes, on top of those. */
  private readonly pending: Readonly<Record<Table, Pending>> = {
    key: sortedByBytes(),
    lease: sortedByBytes(),
    meta: sortedByBytes(),
  };
  /** With its summary, a compaction removes a row of "key" without reading it. */
  private readonly largeVersions = new Map<KeyText, RowSummary>();
  private _sizeBytes = 0;
  private _appendedBytes = 0;
  private _rows = 0;
  private _keyRows = 0;
  private _checksum = 0;

  /** `engine` is empty, or each of its rows is passed to `restored` first. */
  constructor(engine: Engine) {
    this.engine = engine;
  }

  /** Counts a row that the engine holds. */
  restored(table: Table, [key, value]: Row): void {
    this.count(table, key, summaryOf(table, key, value), 1);
  }

  /**
   * The sum of the checksums of all rows, uncommitted ones included, except the row that stores this sum. The engine
   * has no checksums of its own, so this is how damage is detected.
   */
  get checksum(): number {
    return this._checksum;
  }

  /** `checksum` without these rows of "meta". */
  checksumWithout(names: readonly string[]): number {
    let checksum = this._checksum;
    for (const name of names) {
      const key = bytesOf(name);
      const value = this.get("meta", key);
      if (value !== undefined) checksum -= checksumOf("meta", key, value);
    }
    return checksum >>> 0;
  }

  /** `checksum` at the last commit; undefined in a new store, and in one of format version 1. */
  get committedChecksum(): number | undefined {
    const value = this.engine.get("meta", CHECKSUM_KEY);
    return value === undefined || value.length !== 4
      ? undefined
      : new DataView(value.buffer, value.byteOffset).getUint32(0);
  }

  /** The bytes of all keys and values, uncommitted ones included. */
  get sizeBytes(): number {
    return this._sizeBytes;
  }

  /** The bytes that `append` has added since the store was opened. */
  get appendedBytes(): number {
    return this._appendedBytes;
  }

  /** The number of rows, uncommitted ones included. */
  get rows(): number {
    return this._rows;
  }

  /** How many of `rows` are versions of keys. */
  get keyRows(): number {
    return this._keyRows;
  }

  /** How many rows wait to be committed. */
  get pendingWrites(): number {
    const { key, lease, meta } = this.pending;
    return this.appended.length - this.ahead + key.size + lease.size + meta.size;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const write = this.pending[table].get(key);
    if (write !== undefined) return write.value;
    return (table === "key" ? this.appended.get(key) : undefined) ?? this.engine.get(table, key);
  }

  range(table: Table, bounds: Bounds): Iterable<Row> {
    const committed = this.engine.range(table, bounds);
    const appended = table === "key" ? this.appended.within(bounds) : undefined;
    const rows = appended === undefined ? committed : rowsAfter(committed, appended);
    return this.pending[table].size === 0 ? rows : rowsAfter(rows, pendingWithin(this.pending[table], bounds));
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.change({ table, key, value }, this.get(table, key));
  }

  /** A put or a removal whose caller knows the row's present value, which saves reading it. */
  change(write: Write, before: Uint8Array | undefined): void {
    const { table, key, value } = write;
    if (before !== undefined) this.count(table, key, summaryOf(table, key, before), -1);
    if (value !== undefined) this.count(table, key, summaryOf(table, key, value), 1);
    this.pending[table].set(key, write);
  }

  /** Adds a row to "key", with a key above all others there. */
  append(key: Uint8Array, kv: StoredKeyValue): void {
    const row = this.appended.add(key, kv);
    this._appendedBytes += row.length;
    // The same as checksumOf, in one pass over key and record.
    this.count("key", key, { bytes: row.length, checksum: crc32c(row, { before: TABLES.indexOf("key") }) }, 1);
  }

  remove(table: Table, key: Uint8Array): void {
    const known = table === "key" && this.largeVersions.size > 0 ? this.largeVersions.get(textOf(key)) : undefined;
    const value = known === undefined ? this.get(table, key) : undefined;
    const removed = known ?? (value && summaryOf(table, key, value));
    if (removed === undefined) return;
    this.count(table, key, removed, -1);
    this.pending[table].set(key, { table, key, value: undefined });
  }

  /**
   * Commits the next `rowCount` appended rows early, so that the final commit is small. They are above the engine's
   * stored revision, so a restart discards them unless that commit followed (see openingState). False: there are fewer
   * rows.
   */
  commitAhead(rowCount: number): boolean {
    const end = this.ahead + rowCount;
    if (this.appended.length < end) return false;
    this.engine.commit([...this.appended.between(this.ahead, end)]);
    this.ahead = end;
    if (2 * end >= this.appended.length) this.dropAppended(end);
    return true;
  }

  commit(): void {
    const checksum = new Uint8Array(4);
    new DataView(checksum.buffer).setUint32(0, this._checksum);
    this.put("meta", CHECKSUM_KEY, checksum);
    const writes = [...this.appended.between(this.ahead, this.appended.length)];
    this.dropAppended(this.appended.length);
    for (const table of TABLES) {
      this.pending[table].forEachPair((_, write) => void writes.push(write));
      this.pending[table].clear();
    }
    this.engine.commit(writes);
  }

  private count(table: Table, key: Uint8Array, row: RowSummary, sign: 1 | -1): void {
    this._sizeBytes += sign * row.bytes;
    this._rows += sign;
    this._checksum = (this._checksum + sign * row.checksum) >>> 0;
    if (table !== "key") return;
    this._keyRows += sign;
    if (row.bytes < LARGE.bytesMin) return;
    if (sign < 0) this.largeVersions.delete(textOf(key));
    else if (this.largeVersions.size < LARGE.rowsMax) this.largeVersions.set(textOf(key), row);
  }

  private dropAppended(count: number): void {
    this.appended.drop(count);
    this.ahead = 0;
  }
}

function* pendingWithin(pending: Pending, bounds: Bounds): Generator<Write, void, undefined> {
  for (const [, write] of entriesWithin(pending, bounds)) yield write;
}

function summaryOf(table: Table, key: Uint8Array, value: Uint8Array): RowSummary {
  return { bytes: key.length + value.length, checksum: checksumOf(table, key, value) };
}

/** The CRC of the key followed by the value; it begins with the table's number. 0 for the row that holds the sum. */
function checksumOf(table: Table, key: Uint8Array, value: Uint8Array): number {
  if (table === "meta" && compareBytes(key, CHECKSUM_KEY) === 0) return 0;
  return crc32c(value, { before: crc32c(key, { before: TABLES.indexOf(table) }) });
}
