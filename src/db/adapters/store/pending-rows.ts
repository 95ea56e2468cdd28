// The rows of commits that aren't visible in the storage engine's file yet. Reads see them on top of the file.
import { compareBytes, type Table, type Write } from "../../mvcc/index.ts";

/**
 * The writes of one commit. A table is sorted when it is first read, because most commits become visible before they
 * are read.
 */
export class PendingRows {
  readonly writes: readonly Write[];
  private readonly tables: Partial<Record<Table, readonly Write[]>> = {};

  constructor(writes: readonly Write[]) {
    this.writes = writes;
  }

  /** The writes to one table, sorted by key. Only the last write to each key is kept. */
  sorted(table: Table): readonly Write[] {
    this.tables[table] ??= inOrder(this.writes.filter((write) => write.table === table));
    return this.tables[table];
  }
}

function inOrder(writes: Write[]): readonly Write[] {
  // The store commits most rows in order.
  if (writes.every(({ key }, at) => at === 0 || compareBytes(writes[at - 1]?.key ?? key, key) < 0)) return writes;
  writes.sort((a, b) => compareBytes(a.key, b.key));
  return writes.filter(({ key }, at) => {
    const next = writes[at + 1];
    return next === undefined || compareBytes(key, next.key) !== 0;
  });
}
