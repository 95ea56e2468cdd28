// The rows of commits that aren't visible in the storage engine's file yet. Reads see them on top of the file.
import { COMMIT_BYTES, compareBytes, DELETION_DISK_BYTES, type Table, type Write } from "../../mvcc/index.ts";

/** The row limit for combining commits into one transaction. Passing a row to the writer takes up to 2 us. */
const TRANSACTION_ROWS_MAX = 5000;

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
    this.tables[table] ??= sortAndDeduplicate(this.writes.filter((write) => write.table === table));
    return this.tables[table];
  }
}

/**
 * Returns the oldest pending commits that should be written as one transaction: the first one, and as many more as keep
 * the transaction small. A transaction needs free disk space for all the pages that it changes.
 */
export function nextTransaction(pending: readonly PendingRows[]): readonly PendingRows[] {
  if (pending.length <= 1) return pending;
  let rows = 0;
  let bytes = 0;
  for (const [index, { writes }] of pending.entries()) {
    rows += writes.length;
    for (const { value } of writes) bytes += value?.length ?? DELETION_DISK_BYTES;
    if (rows > TRANSACTION_ROWS_MAX || bytes > COMMIT_BYTES) return pending.slice(0, Math.max(1, index));
  }
  return pending;
}

function sortAndDeduplicate(writes: Write[]): readonly Write[] {
  // The store commits most rows in order.
  if (writes.every(({ key }, at) => at === 0 || compareBytes(writes[at - 1]?.key ?? key, key) < 0)) return writes;
  writes.sort((a, b) => compareBytes(a.key, b.key));
  return writes.filter(({ key }, at) => {
    const next = writes[at + 1];
    return next === undefined || compareBytes(key, next.key) !== 0;
  });
}
