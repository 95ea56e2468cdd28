import assert from "node:assert/strict";
import { cpSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import type { StoreFile } from "../store/store-file.ts";
import { SQLITE } from "./sqlite-format.ts";
import { KEPT_WAL_BYTES, walFileBytes } from "./wal-file.ts";

const KEY = Buffer.from("key");
const newPath = () => path.join(temporaryDirectory(), "1.sqlite");
const open = (file: string, isReadOnly = false) =>
  isReadOnly ? SQLITE.openReadOnly(file) : SQLITE.open(file, assert.fail);
const put = (file: StoreFile, value: string) =>
  file.write([[{ table: "key", key: KEY, value: Buffer.from(value) }]]).flushed;

/** Copies the files as a crash would leave them, and returns the path of the copied database. */
function crashCopy(file: Pick<StoreFile, "path">): string {
  const copy = newPath();
  cpSync(path.dirname(file.path), path.dirname(copy), { recursive: true });
  return copy;
}

async function assertValue(name: string, expected: string): Promise<void> {
  for (const isReadOnly of [true, false]) {
    const file = open(name, isReadOnly);
    const value = Buffer.from(file.get("key", KEY) ?? []).toString();
    await file.close();
    assert.equal(value, expected);
  }
}

/** Returns a crashed database whose WAL file still has the frames of several checkpointed transactions. */
async function withOldFrames(): Promise<string> {
  const file = open(newPath());
  const view = file.view();
  for (const value of ["first", "second", "third"]) await put(file, value);
  const last = put(file, "last");
  view.close();
  await last;
  const copy = crashCopy(file);
  await file.close();
  assert.ok(readFileSync(`${copy}-wal`).includes("second"));
  return copy;
}

test("the WAL file has the same size when it is opened, and after small and large commits", async () => {
  const file = open(newPath());
  assert.equal(walFileBytes(file.path), KEPT_WAL_BYTES);
  for (const bytes of [1, 3 * KEPT_WAL_BYTES, 1]) {
    await put(file, "x".repeat(bytes));
    assert.equal(walFileBytes(file.path), KEPT_WAL_BYTES);
  }
  await file.close();
});

test("a damaged old frame does not roll back the database", async () => {
  const name = await withOldFrames();
  const wal = readFileSync(`${name}-wal`);
  wal.write("damage", wal.indexOf("third"));
  writeFileSync(`${name}-wal`, wal);
  await assertValue(name, "last");
});

test("old frames are not applied to a replaced database", async () => {
  const other = open(newPath());
  await put(other, "other");
  await other.close();
  const name = await withOldFrames();
  cpSync(other.path, name);
  await assertValue(name, "other");
});

test("old frames do not hide the truncation of the database", async () => {
  const name = await withOldFrames();
  truncateSync(name, statSync(name).size - 100);
  for (const isReadOnly of [true, false])
    assert.throws(() => open(name, isReadOnly), { name: "CorruptionError", message: /truncated/ });
});

test("recovery on a full disk frees the blocks of an empty WAL", async () => {
  const name = await withOldFrames();
  SQLITE.recover(name);
  assert.equal(walFileBytes(name), 0);
  await assertValue(name, "last");
});

test("a commit that overwrites old frames survives a crash, even if reads overlapped the last checkpoint", async () => {
  const file = open(newPath());
  for (let round = 0; round < 3; round++) {
    const flushed = put(file, "old".repeat(100_000));
    const view = file.view();
    const turn = () => new Promise((resolve) => setImmediate(resolve, "writing"));
    while ((await Promise.race([flushed, turn()])) === "writing")
      for (const reader of [file, view]) reader.get("key", KEY);
    await put(file, `new ${round}`); // the view keeps this commit in the WAL
    await assertValue(crashCopy(file), `new ${round}`);
    view.close();
  }
  await file.close();
});
