// The child process of lmdb-free-list.e2e.test.ts. It creates a long list of scattered free pages, and then uses them
// up with small transactions. A failed transaction makes the process exit with status 1.
//
//   node lmdb-free-list-writer.ts FILE ROWS     ROWS is the size of the first transaction that uses the list
import { LmdbFile } from "../../../src/db/adapters/lmdb/lmdb-file.ts";
import type { Write } from "../../../src/db/mvcc/index.ts";

/** Each value takes a page of its own. */
const VALUE = new Uint8Array(3000);
const INITIAL_ROWS = 800;
/** Enough to use up the free pages. */
const SMALL_TRANSACTIONS = 80;

const [path = "", firstRows] = process.argv.slice(2);
const file = new LmdbFile(path, (error) => {
  console.error(error.message);
  process.exit(1);
});
let rows = 0;

await putRows(INITIAL_ROWS);
const evenRows = Array.from({ length: INITIAL_ROWS / 2 }, (_, half) => 2 * half);
await commit(evenRows.map((row) => ({ table: "key", key: keyOf(row), value: undefined })));
// lmdb reuses pages only a few transactions after they were freed.
for (let count = 0; count < 3; count++) await putRows(1);

// The reader prevents lmdb from adding newly freed pages to the list.
const reader = file.view();
await putRows(Number(firstRows));
for (let count = 0; count < SMALL_TRANSACTIONS; count++) await putRows(1);
reader.close();

console.log(`${rows - [...file.range("key", {})].length} rows were deleted`);
await file.close();

function putRows(count: number): Promise<unknown> {
  return commit(Array.from({ length: count }, () => ({ table: "key", key: keyOf(rows++), value: VALUE })));
}

function commit(writes: readonly Write[]): Promise<unknown> {
  return file.write([writes]).flushed;
}

function keyOf(row: number): Uint8Array {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(row);
  return key;
}
