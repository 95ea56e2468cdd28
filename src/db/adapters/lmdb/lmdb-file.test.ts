import assert from "node:assert/strict";
import { readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { LmdbFile } from "./lmdb-file.ts";

/** The offset of the page size in the first meta page. */
const PAGE_SIZE_OFFSET = 48;

const open = (file: string): LmdbFile => new LmdbFile(file, (error) => assert.fail(error));
const put = (file: LmdbFile, key: string): Promise<unknown> =>
  file.write([[{ table: "key", key: Buffer.from(key), value: Buffer.alloc(10_000) }]]).flushed;
const keysOf = (file: LmdbFile): string => Buffer.concat(Array.from(file.range("key", {}), ([key]) => key)).toString();

// Transactions alternate between the two meta pages, so test with each page as the unsynced one.
for (const keys of ["a", "ab"]) {
  test(`an lmdb file rolls back to the last of ${keys.length} synced transactions, even without a reboot`, async () => {
    const file = path.join(temporaryDirectory(), "1.mdb");
    const writer = open(file);
    for (const key of keys) await put(writer, key);
    const image = readFileSync(file);
    await put(writer, "x");
    await writer.close();
    // Only the meta pages of "x" reach the disk. lmdb records a completed sync in the second half of the first one.
    const pageBytes = image.readUInt32LE(PAGE_SIZE_OFFSET);
    for (const at of [0, pageBytes]) readFileSync(file).copy(image, at, at, at + pageBytes / 2);
    writeFileSync(file, image);

    await open(file).close(); // a reader, such as an offline backup, comes first
    const [restarted, second] = [open(file), open(file)];
    assert.deepEqual([keysOf(restarted), keysOf(second)], [keys, keys]);
    await second.close();
    await put(restarted, "y");
    await restarted.close();
    const last = open(file);
    assert.equal(keysOf(last), `${keys}y`);
    await last.close();
  });
}

test("a truncated or non-lmdb file is rejected with a CorruptionError", async () => {
  const file = path.join(temporaryDirectory(), "1.mdb");
  const whole = open(file);
  const keys = Array.from({ length: 2000 }, (_, n) => Buffer.from(`k${10_000 + n}`));
  await whole.write([keys.map((key) => ({ table: "key", key, value: Buffer.alloc(100) }))]).flushed;
  await whole.close();
  const { size } = statSync(file);
  const page = readFileSync(file).readUInt32LE(48); // the system's page size, from the first meta page
  for (const length of [size - page, Math.floor(size / 2), 3 * page, 2 * page]) {
    truncateSync(file, length);
    assert.throws(() => open(file), {
      name: "CorruptionError",
      message: new RegExp(`it has ${length} bytes, but should have ${size}`),
    });
  }
  const head = readFileSync(file);
  for (const damaged of [
    head.subarray(0, page),
    head.subarray(0, 100),
    Buffer.alloc(100_000, 7),
    Buffer.alloc(100_000),
  ]) {
    writeFileSync(file, damaged);
    assert.throws(() => open(file), {
      name: "CorruptionError",
      message: /1\.mdb: the file has no valid lmdb header/,
    });
  }
});
