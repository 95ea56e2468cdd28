// Reads files that the lmdb library has written. test/releases/stored.e2e.test.ts has the files of real releases.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { writeLmdb } from "../../../../test/db/adapters/lmdb-writer.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { Prng } from "../../../base/index.ts";
import { type Bounds, type EngineReader, MemoryEngine, TABLES, type Write } from "../../mvcc/index.ts";
import { CorruptionError } from "../../wal/index.ts";
import { LmdbFile } from "./lmdb-file.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const PAGE_BYTES = 4096;

const newFile = (): string => path.join(temporaryDirectory(), "1.mdb");
const put = (key: string, bytes = 10_000): Write => ({
  table: "key",
  key: Buffer.from(key),
  value: Buffer.alloc(bytes),
});
const hex = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString("hex");
const rowsOf = (reader: EngineReader, bounds: Bounds = {}) =>
  TABLES.map((table) => Array.from(reader.range(table, bounds), (row) => row.map(hex)));
const keysOf = (reader: EngineReader) => Array.from(reader.range("key", {}), ([key]) => Buffer.from(key)).join("");

function reading<Result>(file: string, read: (reader: LmdbFile) => Result): Result {
  const reader = new LmdbFile(file);
  try {
    return read(reader);
  } finally {
    reader.close();
  }
}

/** Long keys make the trees deep. */
function randomKey(random: Prng): Buffer {
  const number = random.integer({ from: 0, to: 3000 });
  return Buffer.from(`${number}`.padEnd(number % 400, "."));
}

function randomWrites(random: Prng, count: number): Write[] {
  return Array.from({ length: count }, (_, at) => {
    const bytes = random.integer({ from: 0, to: random.chance(0.05) ? 40_000 : 700 });
    const value = random.chance(0.3) ? undefined : Buffer.alloc(bytes, `${at},`);
    return { table: random.pick(TABLES), key: randomKey(random), value };
  });
}

// lmdb uses the system's page size, which is 16 KiB on a Mac.
for (const pageSize of [PAGE_BYTES, 16_384]) {
  test(`an lmdb file with pages of ${pageSize} bytes has the rows that were written (KEELSON_SEED=${seed})`, async () => {
    const random = new Prng(`${seed}/lmdb-file/${pageSize}`);
    const [file, model] = [newFile(), new MemoryEngine()];
    for (const count of [0, 3, 40, 2000]) {
      const transactions = [randomWrites(random, count), randomWrites(random, count)];
      await writeLmdb(file, transactions, { pageSize });
      for (const writes of transactions) model.commit(writes);
      reading(file, (reader) => {
        assert.deepEqual(rowsOf(reader), rowsOf(model));
        assert.equal(reader.rows, rowsOf(model).flat().length);
        for (let round = 0; round < 300; round++) {
          const [table, key] = [random.pick(TABLES), randomKey(random)];
          assert.equal(hex(reader.get(table, key)), hex(model.get(table, key)));
          const bounds = { from: key, to: Buffer.from(`${key.subarray(0, 3)}~`) };
          if (round % 10 === 0) assert.deepEqual(rowsOf(reader, bounds), rowsOf(model, bounds));
        }
      });
    }
  });
}

// Transactions alternate between the two meta pages, so test with each page as the unsynced one.
for (const keys of ["a", "ab"]) {
  test(`an lmdb file is read at the last of ${keys.length} synced transactions, and stays unchanged`, async () => {
    const file = newFile();
    await writeLmdb(
      file,
      Array.from(keys, (key) => [put(key)]),
    );
    const image = readFileSync(file);
    await writeLmdb(file, [[put("x")]]);
    assert.equal(reading(file, keysOf), `${keys}x`);
    // Only the meta pages of "x" reach the disk. lmdb records a completed sync in the second half of the first one.
    for (const at of [0, PAGE_BYTES]) readFileSync(file).copy(image, at, at, at + PAGE_BYTES / 2);
    writeFileSync(file, image);
    rmSync(`${file}-lock`);

    assert.equal(reading(file, keysOf), keys);
    assert.ok(readFileSync(file).equals(image));
    assert.deepEqual(readdirSync(path.dirname(file)), ["1.mdb"]);
  });
}

test("an empty lmdb file has no rows, and a truncated or foreign one is corrupt", async () => {
  const file = newFile();
  await writeLmdb(file, [Array.from({ length: 200 }, (_, n) => put(`k${n}`, n * 50))]);
  const whole = readFileSync(file);
  for (const length of [whole.length / 2, 3 * PAGE_BYTES, 2 * PAGE_BYTES]) {
    truncateSync(file, length);
    const message = new RegExp(`it has ${length} bytes, but should have ${whole.length}`);
    assert.throws(() => reading(file, rowsOf), { name: "CorruptionError", message });
  }
  for (const bytes of [whole.subarray(0, PAGE_BYTES), whole.subarray(0, 100), Buffer.alloc(100_000, 7)]) {
    writeFileSync(file, bytes);
    assert.throws(() => reading(file, rowsOf), { name: "CorruptionError", message: /has no valid lmdb header/ });
  }
  truncateSync(file, 0);
  assert.deepEqual(reading(file, rowsOf), [[], [], []]);
});

test(`a corrupt lmdb page causes no other error than a CorruptionError (KEELSON_SEED=${seed})`, async () => {
  const random = new Prng(`${seed}/lmdb-file/corrupt`);
  const file = newFile();
  await writeLmdb(file, [randomWrites(random, 100)]);
  const whole = readFileSync(file);
  let detected = 0;
  for (let round = 0; round < 500; round++) {
    const page = random.integer({ from: 0, to: whole.length / PAGE_BYTES - 1 });
    const at = page * PAGE_BYTES + random.integer({ from: 0, to: random.pick([40, PAGE_BYTES - 8]) });
    writeFileSync(file, Buffer.from(whole).fill(random.integer({ from: 0, to: 255 }), at, at + 8));
    try {
      reading(file, (reader) => TABLES.map((table) => [...reader.range(table, {})]));
    } catch (error) {
      assert.ok(error instanceof CorruptionError, String(error));
      detected++;
    }
  }
  assert.ok(detected > 0);
});
