// The rows of commits that aren't visible in the storage engine's file yet. Reads see them on top of the file.
import { type Bounds, compareBytes, type Row, type Table, type Write } from "../mvcc/index.ts";

/** A row to come: `value` undefined removes the row of that key. */
type PendingRow = readonly [key: Uint8Array, value: Uint8Array | undefined];

/** The writes of one commit. A table is sorted when it is first read, because most commits become visible before they are read. */
export class PendingRows {
  readonly writes: readonly Write[];
  readonly #tables: Partial<Record<Table, readonly PendingRow[]>> = {};

  constructor(writes: readonly Write[]) {
    this.writes = writes;
  }

  /** The row after this commit; undefined if the commit doesn't change it. */
  find(table: Table, key: Uint8Array): PendingRow | undefined {
    const rows = this.#sorted(table);
    const found = rows[lowerBound(rows, key)];
    return found !== undefined && compareBytes(found[0], key) === 0 ? found : undefined;
  }

  within(table: Table, { from, to }: Bounds): readonly PendingRow[] {
    const rows = this.#sorted(table);
    const first = from === undefined ? 0 : lowerBound(rows, from);
    return rows.slice(first, to === undefined ? rows.length : Math.max(first, lowerBound(rows, to)));
  }

  #sorted(table: Table): readonly PendingRow[] {
    this.#tables[table] ??= sortedRows(this.writes, table);
    return this.#tables[table];
  }
}

/** Two sorted runs as one: where both have a key, the row of `upper` holds, and none if that removes it. */
export function* mergeRows(lower: Iterable<Row>, upper: readonly PendingRow[]): Generator<Row, void, undefined> {
  let next = 0;
  for (const row of lower) {
    let over = upper[next];
    let order = over === undefined ? 1 : compareBytes(over[0], row[0]);
    while (over !== undefined && order < 0) {
      if (isPresent(over)) yield over;
      over = upper[++next];
      order = over === undefined ? 1 : compareBytes(over[0], row[0]);
    }
    if (order > 0) yield row;
  }
  for (const over of upper.slice(next)) if (isPresent(over)) yield over;
}

function isPresent(row: PendingRow): row is Row {
  return row[1] !== undefined;
}

/** The rows of one table in the order of their keys; of several writes to a key the last. */
function sortedRows(writes: readonly Write[], table: Table): readonly PendingRow[] {
  const rows = writes.filter((write) => write.table === table).map(({ key, value }): PendingRow => [key, value]);
  // The store commits its rows in order.
  if (rows.every(([key], at) => at === 0 || compareBytes(rows[at - 1]?.[0] ?? key, key) < 0)) return rows;
  rows.sort(([a], [b]) => compareBytes(a, b));
  return rows.filter(([key], at) => {
    const next = rows[at + 1];
    return next === undefined || compareBytes(key, next[0]) !== 0;
  });
}

/** The number of rows whose key is below `key`. */
function lowerBound(rows: readonly PendingRow[], key: Uint8Array): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const row = rows[middle];
    if (row !== undefined && compareBytes(row[0], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
