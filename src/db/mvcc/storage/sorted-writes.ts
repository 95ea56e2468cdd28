// Functions for a list of writes to one table, sorted by key: binary search, and merging the writes with existing rows.
import { compareBytes } from "../bytes.ts";
import type { Bounds, Row, Write } from "./engine.ts";

/** The write to this key, if there is one. */
export function findWrite(writes: readonly Write[], key: Uint8Array): Write | undefined {
  // A read searches every pending commit. During a compaction, most of them end before its key.
  const last = writes.at(-1);
  if (last === undefined || compareBytes(last.key, key) < 0) return undefined;
  const found = writes[lowerBound(writes, key)];
  return found !== undefined && compareBytes(found.key, key) === 0 ? found : undefined;
}

/** Lazily applies the writes that lie within `bounds` to `rows`, which must already be limited to those bounds. */
export function rowsWithin(rows: Iterable<Row>, writes: readonly Write[], { from, to }: Bounds): Iterable<Row> {
  const first = from === undefined ? 0 : lowerBound(writes, from);
  const end = to === undefined ? writes.length : lowerBound(writes, to);
  return first < end ? rowsAfter(rows, between(writes, first, end)) : rows;
}

/** Merges sorted rows with sorted writes. A write inserts, replaces or deletes the row with its key. */
export function* rowsAfter(rows: Iterable<Row>, writes: Iterable<Write>): Generator<Row, void, undefined> {
  const iterator = writes[Symbol.iterator]();
  let write = iterator.next();
  for (const row of rows) {
    let isOverwritten = false;
    // Emit the writes up to and including this row's key.
    for (; write.done !== true && !isOverwritten; write = iterator.next()) {
      const { key, value } = write.value;
      const order = compareBytes(key, row[0]);
      if (order > 0) break;
      isOverwritten = order === 0;
      if (value !== undefined) yield [key, value];
    }
    if (!isOverwritten) yield row;
  }
  for (; write.done !== true; write = iterator.next()) {
    const { key, value } = write.value;
    if (value !== undefined) yield [key, value];
  }
}

function* between(writes: readonly Write[], first: number, end: number): Generator<Write, void, undefined> {
  for (let at = first; at < end; at++) yield writes[at] as Write;
}

/** The number of writes whose key is below `key`. */
function lowerBound(writes: readonly Write[], key: Uint8Array): number {
  let low = 0;
  let high = writes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const write = writes[middle];
    if (write !== undefined && compareBytes(write.key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
