// The model of a storage engine, which is one map per table, and the comparison of an engine's rows with the model.
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import {
  type Bounds,
  type EngineReader,
  type Row,
  TABLES,
  type Table,
  type Write,
} from "../../../../src/db/mvcc/index.ts";

export class Model implements EngineReader {
  /** The rows of each table, by hexadecimal key. */
  private readonly tables: Record<Table, Map<string, Row>> = { key: new Map(), lease: new Map(), meta: new Map() };

  static copyOf(reader: EngineReader): Model {
    const model = new Model();
    for (const table of TABLES)
      for (const [key, value] of reader.range(table, {})) model.commit([{ table, key, value }]);
    return model;
  }

  commit(writes: readonly Write[]): void {
    for (const { table, key, value } of writes) {
      if (value === undefined) this.tables[table].delete(hex(key));
      else this.tables[table].set(hex(key), [key, value]);
    }
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.tables[table].get(hex(key))?.[1];
  }

  keys(table: Table): Uint8Array[] {
    return Array.from(this.tables[table].values(), ([key]) => key);
  }

  range(table: Table, { from, to }: Bounds): Row[] {
    return [...this.tables[table].values()]
      .filter(([key]) => from === undefined || Buffer.compare(key, from) >= 0)
      .filter(([key]) => to === undefined || Buffer.compare(key, to) < 0)
      .sort(([a], [b]) => Buffer.compare(a, b));
  }
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Describes the first difference in any table. Returns undefined if the states are equal. */
export function stateDifference(reader: EngineReader, model: Model): string | undefined {
  for (const table of TABLES) {
    const difference = rowsDifference({ actual: [...reader.range(table, {})], expected: model.range(table, {}) });
    if (difference !== undefined) return `table ${table}, ${difference}`;
  }
  return undefined;
}

export function assertSameState(context: string, reader: EngineReader, model: Model): void {
  const difference = stateDifference(reader, model);
  assert.ok(difference === undefined, `${context}: ${difference}`);
}

export function assertSameRows(context: string, rows: ComparedRows): void {
  const difference = rowsDifference(rows);
  assert.ok(difference === undefined, `${context}: ${difference}`);
}

interface ComparedRows {
  readonly actual: readonly Row[];
  readonly expected: readonly Row[];
}

function rowsDifference({ actual, expected }: ComparedRows): string | undefined {
  for (let at = 0; at < Math.max(actual.length, expected.length); at++)
    if (!isSameRow(actual[at], expected[at]))
      return `row ${at}: expected ${describeRow(expected[at])}, found ${describeRow(actual[at])}`;
  return undefined;
}

function isSameRow(a: Row | undefined, b: Row | undefined): boolean {
  return a !== undefined && b !== undefined && Buffer.compare(a[0], b[0]) === 0 && Buffer.compare(a[1], b[1]) === 0;
}

function describeRow(row: Row | undefined): string {
  return row === undefined ? "no row" : `key ${hex(row[0])} (${row[1].length} bytes, CRC ${crc32(row[1])})`;
}
