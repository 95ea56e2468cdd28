// Reads rows through one SQLite connection.
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";
import {
  BATCHED_VALUE_BYTES_MAX,
  type Bounds,
  compareBytes,
  type EngineReader,
  type Row,
  type Table,
} from "../../mvcc/index.ts";
import type { EngineSizes } from "../store/store-file.ts";
import { PAGE_BYTES } from "./schema.ts";
import { Slicer } from "./slicer.ts";
import { damageError, readError } from "./sqlite-errors.ts";

/** Ranges are read in chunks. The first one is small, because many callers need only a few rows. */
const FIRST_CHUNK_ROWS = 32;
const CHUNK_ROWS = 256;
/** Larger values are read one at a time, which limits a chunk to 1 MiB. */
const INLINE_BYTES_MAX = BATCHED_VALUE_BYTES_MAX;
/** Every key is shorter than this, so one number can hold a key's length together with another length or an offset. */
const KEY_LENGTH_LIMIT = 128;
const LOWEST_KEY = Uint8Array.of(0);
const ABOVE_ALL_KEYS = new Uint8Array(KEY_LENGTH_LIMIT).fill(0xff);
const EMPTY = new Uint8Array(0);
/** Takes the place of a value above INLINE_BYTES_MAX in a chunk. It is recognized by its identity. */
const NOT_INLINE = new Uint8Array(0);

/** The result of the `chunk` query. */
type JoinedRows = readonly [keys: Uint8Array | null, values: Uint8Array | null, lengths: string];

/**
 * `batch` and `chunk` join many rows into one result, because node:sqlite allocates a buffer for each blob that it
 * returns. That is up to three times as fast as reading row by row. SQLite does not promise that `group_concat`
 * preserves the order and zero bytes, so sqlite-file.test.ts checks both. Without `+ 0`, SQLite would compile `chunk`
 * again for each limit.
 */
function queriesFor(table: Table): Readonly<Record<"value" | "batch" | "chunk", string>> {
  return {
    value: `SELECT CAST(v AS BLOB) FROM [${table}] WHERE k = ?`,
    // The parameters are the positions of the keys, and the joined keys. A missing or large value has the length -1.
    batch: `
      SELECT CAST(group_concat(v, '') AS BLOB), json_group_array(ifnull(length(v), -1))
      FROM json_each(?) AS wanted LEFT JOIN [${table}]
        ON k = substr(?, 1 + wanted.value / ${KEY_LENGTH_LIMIT}, wanted.value % ${KEY_LENGTH_LIMIT})
        AND length(v) <= ${INLINE_BYTES_MAX}`,
    chunk: `
      SELECT CAST(group_concat(k, '') AS BLOB),
             CAST(group_concat(inline, '') AS BLOB),
             json_group_array(bytes * ${KEY_LENGTH_LIMIT} + length(k))
      FROM (SELECT k, length(v) AS bytes, iif(length(v) <= ${INLINE_BYTES_MAX}, v, NULL) AS inline
            FROM [${table}] WHERE k >= ? AND k < ? ORDER BY k LIMIT ? + 0)`,
  };
}

const QUERIES = { key: queriesFor("key"), lease: queriesFor("lease"), meta: queriesFor("meta") };

/** All methods throw CorruptionError or StorageError. */
export class SqliteReader implements EngineReader {
  private readonly database: DatabaseSync;
  private readonly path: string;
  private readonly statements = new Map<string, StatementSync>();

  constructor(database: DatabaseSync, path: string) {
    this.database = database;
    this.path = path;
  }

  /** Starts a read transaction. Its snapshot is taken at the first read. */
  begin(): void {
    this.query("BEGIN");
  }

  /** Ends the read transaction, unless SQLite has already ended it because of an error. */
  end(): void {
    if (this.database.isTransaction) this.query("ROLLBACK");
  }

  /** Starts another read transaction, which sees the newest state. */
  renew(): void {
    this.end();
    this.begin();
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const row = this.query<[Uint8Array | null] | undefined>(QUERIES[table].value, key);
    if (row === undefined) return undefined;
    return row[0] ?? EMPTY;
  }

  /** Leaves out values above INLINE_BYTES_MAX. The others share their memory. */
  getBatch(table: Table, keys: readonly Uint8Array[]): readonly (Uint8Array | undefined)[] {
    const positions: number[] = [];
    let keyOffset = 0;
    for (const key of keys) {
      positions.push(keyOffset * KEY_LENGTH_LIMIT + key.length);
      keyOffset += key.length;
    }
    const parameters = [JSON.stringify(positions), Buffer.concat(keys)];
    const [joined, lengths] = this.query<[Uint8Array | null, string]>(QUERIES[table].batch, ...parameters);
    const values = new Slicer(joined);
    const batch = JSON.parse(lengths).map((length: number) => (length < 0 ? undefined : values.take(length)));
    this.requireConsumed(values);
    return batch;
  }

  /** The rows of a chunk share their memory. */
  *range(table: Table, { from = EMPTY, to = ABOVE_ALL_KEYS, isTransient }: Bounds): Generator<Row, void, undefined> {
    let start = from.length === 0 ? LOWEST_KEY : from; // node:sqlite may bind an empty array as NULL
    for (let limit = FIRST_CHUNK_ROWS; ; limit = CHUNK_ROWS) {
      const rows = this.split(this.query<JoinedRows>(QUERIES[table].chunk, start, to, limit));
      for (const row of rows) {
        if (row[1] !== NOT_INLINE) {
          yield row;
          continue;
        }
        const [key] = row;
        const value = this.get(table, key);
        if (value === undefined) continue; // a pending commit has deleted the row meanwhile
        yield [key, value];
        // The garbage collector would let tens of megabytes accumulate, which the process never returns.
        if (isTransient && value !== EMPTY && value.buffer instanceof ArrayBuffer) value.buffer.transfer(0);
      }
      const lastKey = rows[limit - 1]?.[0];
      if (lastKey === undefined) return;
      // A corrupt index could otherwise cause an endless loop.
      if (compareBytes(lastKey, start) < 0) throw damageError(this.path, "its rows are out of order");
      start = Uint8Array.of(...lastKey, 0);
    }
  }

  /** Returns the size of the database, including the pages that exist only in the WAL. */
  totalBytes(): number {
    const [pages] = this.query<[number]>("PRAGMA page_count");
    return pages * PAGE_BYTES;
  }

  /** `fileBytes` is the current size of the database file. */
  sizes(fileBytes: number): EngineSizes {
    const bytesOnDisk = this.totalBytes();
    const [freePages] = this.query<[number]>("PRAGMA freelist_count");
    const checkpointBytes = Math.max(0, bytesOnDisk - fileBytes);
    return { bytesOnDisk, bytesInUse: bytesOnDisk - freePages * PAGE_BYTES, checkpointBytes };
  }

  /** Checks the list of unused pages. Only writes use that list, so reading the rows would not reveal corruption. */
  verifyFreeList(): void {
    const [result] = this.query<[string]>("PRAGMA quick_check(sqlite_schema)");
    if (result !== "ok") throw damageError(this.path, "its list of free pages or its schema is invalid");
  }

  close(): void {
    this.database.close();
  }

  private split([joinedKeys, joinedValues, lengths]: JoinedRows): readonly Row[] {
    const keys = new Slicer(joinedKeys);
    const values = new Slicer(joinedValues);
    const rows: Row[] = [];
    for (const bothLengths of JSON.parse(lengths)) {
      const key = keys.take(bothLengths % KEY_LENGTH_LIMIT);
      const valueLength = Math.floor(bothLengths / KEY_LENGTH_LIMIT);
      rows.push([key, valueLength > INLINE_BYTES_MAX ? NOT_INLINE : values.take(valueLength)]);
    }
    this.requireConsumed(keys);
    this.requireConsumed(values);
    return rows;
  }

  private requireConsumed({ isConsumed }: Slicer): void {
    if (!isConsumed) throw damageError(this.path, "a row has an invalid type or length");
  }

  /** Runs a statement, and returns the columns of its first row, or undefined if there is no row. */
  private query<Columns>(sql: string, ...parameters: SQLInputValue[]): Columns {
    try {
      const statement = this.statements.get(sql) ?? this.prepare(sql);
      return statement.get(...parameters) as Columns;
    } catch (error) {
      throw readError(this.path, error);
    }
  }

  private prepare(sql: string): StatementSync {
    const statement = this.database.prepare(sql);
    statement.setReturnArrays(true);
    this.statements.set(sql, statement);
    return statement;
  }
}
