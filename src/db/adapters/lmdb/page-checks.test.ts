import assert from "node:assert/strict";
import { copyFileSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { messageOf, Prng } from "../../../base/index.ts";
import { type Row, TABLES, type Write } from "../../mvcc/index.ts";
import { LmdbFile } from "./lmdb-file.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const scratch = temporaryDirectory();
const PAGE_BYTES = 4096;

const open = (file: string): LmdbFile => new LmdbFile(file, (error) => assert.fail(error));
const rowsOf = (file: LmdbFile): Row[][] => TABLES.map((table) => [...file.range(table, {})]);

/** Generates puts, some with multi-page values, and deletes some again, which frees pages that were never written. */
function randomTransaction(random: Prng, round: number): Write[] {
  const table = random.pick(TABLES);
  const puts = Array.from({ length: random.integer({ from: 1, to: 40 }) }, (_, n) => ({
    table,
    key: Buffer.from(`${round}/${1000 + n}`),
    value: Buffer.alloc(random.chance(0.05) ? 10_000 : 700, n),
  }));
  const deletions = puts
    .slice(random.integer({ from: 0, to: puts.length }))
    .map((put) => ({ ...put, value: undefined }));
  return [...puts, ...deletions];
}

/** Writes random transactions, and yields the closed file after each one. */
async function* generatedFiles(name: string) {
  const random = new Prng(`${seed}/page-checks/${name}`);
  for (let round = 0; ; round++) {
    const file = path.join(scratch, `${name}-${Math.floor(round / 8)}.mdb`);
    const writer = open(file);
    await writer.write([randomTransaction(random, round)]).flushed;
    const [rows, fullSize] = [rowsOf(writer), writer.sizes().bytesOnDisk];
    await writer.close();
    yield { file, rows, fullSize };
  }
}

test(`an lmdb file opens although its trailing free pages were never written (KEELSON_SEED=${seed})`, async () => {
  let [files, shortFiles] = [0, 0];
  for await (const { file, rows, fullSize } of generatedFiles("short")) {
    const reader = open(file);
    assert.deepEqual(rowsOf(reader), rows);
    await reader.close();
    if (statSync(file).size < fullSize) shortFiles++;
    if (shortFiles === 5) break;
    assert.ok(++files < 2000, "lmdb leaves pages unwritten");
  }
});

// A file that is wrongly accepted kills this process with SIGBUS.
test(`a truncated lmdb file is either rejected or complete and writable (KEELSON_SEED=${seed})`, async () => {
  let [files, refusals] = [0, 0];
  for await (const { file, rows } of generatedFiles("cut")) {
    for (const lost of [1, PAGE_BYTES, 2 * PAGE_BYTES, 5 * PAGE_BYTES]) {
      const cut = `${file}.${files}.${lost}`;
      copyFileSync(file, cut);
      truncateSync(cut, Math.max(2 * PAGE_BYTES, statSync(file).size - lost));
      let reader: LmdbFile;
      try {
        reader = open(cut);
      } catch (error) {
        assert.match(messageOf(error), /it has \d+ bytes, but should have \d+/);
        refusals++;
        continue;
      }
      assert.deepEqual(rowsOf(reader), rows);
      await reader.write([[{ table: "key", key: Buffer.from("more"), value: Buffer.alloc(10_000) }]]).flushed;
      await reader.close();
    }
    if (++files === 32) break;
  }
  assert.ok(refusals > 0);
});

test("an lmdb file that is truncated within a large value is rejected", async () => {
  const file = path.join(scratch, "large.mdb");
  const writer = open(file);
  const put = (bytes: number): Promise<unknown> =>
    writer.write([[{ table: "key", key: Buffer.from("k"), value: Buffer.alloc(bytes) }]]).flushed;
  // These puts free pages for the trees to reuse, so that only the large value ends up at the end of the file.
  for (let round = 0; round < 20; round++) await put(round);
  await put(100 * PAGE_BYTES);
  await writer.close();
  truncateSync(file, statSync(file).size - 50 * PAGE_BYTES);
  assert.throws(() => open(file), { name: "CorruptionError" });
});

test("a corrupt page that lmdb detects is reported as a CorruptionError", async () => {
  const file = path.join(scratch, "zeroed.mdb");
  const key = Buffer.from("the only key");
  const writer = open(file);
  await writer.write([[{ table: "key", key, value: Buffer.alloc(10) }]]).flushed;
  await writer.close();
  const bytes = readFileSync(file);
  const pageBytes = bytes.readUInt32LE(48); // as the first meta page says: a Mac's pages have 16 KiB
  const page = bytes.indexOf(key) - (bytes.indexOf(key) % pageBytes);
  writeFileSync(file, bytes.fill(0, page, page + pageBytes));
  const reader = open(file);
  assert.throws(() => rowsOf(reader), { name: "CorruptionError", message: /zeroed\.mdb: the store is damaged: MDB_/ });
  await reader.close();
});
