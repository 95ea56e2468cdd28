// Writes lmdb files with the lmdb library, as releases up to 0.5.0 did.
import { open } from "lmdb";
import { TABLES, type Write } from "../../../src/db/mvcc/index.ts";

/** Opens or creates `file`, and makes each transaction durable in turn. */
export async function writeLmdb(
  file: string,
  transactions: readonly (readonly Write[])[],
  { pageSize = 4096 } = {},
): Promise<void> {
  const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
  const options = { path: file, noSubdir: true, maxDbs: TABLES.length, separateFlushed: true, pageSize };
  const root = open<Uint8Array, Uint8Array>({ ...options, ...encodings });
  const openTable = (name: string) => root.openDB<Uint8Array, Uint8Array>(name, encodings);
  const tables = { key: openTable("key"), lease: openTable("lease"), meta: openTable("meta") };
  for (const writes of transactions) {
    await root.batch(() => {
      for (const { table, key, value } of writes)
        void (value === undefined ? tables[table].remove(key) : tables[table].put(key, value));
    });
    await root.flushed;
  }
  await root.close();
}
