// Tests the detection of corrupt rows. SQLite has no checksums, so the store keeps a checksum of all rows and verifies it
// at startup.
import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { MemoryEngine, type Row, Store, type Table, type Write } from "../../../src/db/mvcc/index.ts";

const SEED = process.env["KEELSON_SEED"] ?? "rows-1";
const REPLAY = `replay: KEELSON_SEED=${SEED} npm test -- mvcc/damaged-rows`;
const TABLES: readonly Table[] = ["key", "lease", "meta"];

/** The rows of a store with a history, leases, deletions and a compaction. */
function sampleRows(): readonly (readonly [Table, Row])[] {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  const prng = new Prng(SEED);
  store.apply({ type: "lease-grant", id: 7n, ttlSeconds: 60 });
  for (let index = 1; index <= 60; index++) {
    const key = Buffer.from(`key${prng.integer({ from: 0, to: 9 })}`);
    const lease = index % 3 === 0 ? { lease: 7n } : {};
    if (prng.chance(0.2)) store.apply({ type: "delete-range", request: { key } });
    else store.apply({ type: "put", request: { key, value: Buffer.from(`value${index}`), ...lease } });
    if (index === 40) store.apply({ type: "compact", revision: 20 });
    if (index % 7 === 0) store.continueCompaction(3);
    if (index % 5 === 0) store.commit(index);
  }
  return TABLES.flatMap((table) => [...engine.range(table, {})].map((row) => [table, row] as const));
}

function storeOf(rows: readonly (readonly [Table, Row])[]): Store {
  const engine = new MemoryEngine();
  engine.commit(rows.map(([table, [key, value]]): Write => ({ table, key, value })));
  return new Store(engine);
}

test("a store fails to open if any row is missing or has a flipped bit", () => {
  const rows = sampleRows();
  const again = storeOf(rows);
  again.apply({ type: "put", request: { key: Buffer.from("more"), value: Buffer.from("1") } });
  again.commit(61);
  assert(rows.length > 30);
  for (const [at, [table, [key, value]]] of rows.entries()) {
    const where = `row ${at} of ${table}; ${REPLAY}`;
    const name = table === "meta" ? Buffer.from(key).toString() : "";
    // The loss of the checksum row itself cannot be detected.
    if (name !== "checksum") assert.throws(() => storeOf(rows.toSpliced(at, 1)), where);
    for (let bit = 0; bit < 8 * value.length; bit++) {
      const damaged = new Uint8Array(value);
      damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      assert.throws(() => storeOf(rows.toSpliced(at, 1, [table, [key, damaged]])), `${where}, bit ${bit}`);
    }
  }
});
