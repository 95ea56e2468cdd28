import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../../../../test/support/eventually.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import type { EngineReader, Write } from "../../mvcc/index.ts";
import { estimateDataBytes, PAGE_BYTES } from "./schema.ts";
import { SQLITE } from "./sqlite-format.ts";
import { walBytes } from "./wal-file.ts";

const newPath = () => path.join(temporaryDirectory(), "1.sqlite");
const open = (file: string, isReadOnly = false) =>
  isReadOnly ? SQLITE.openReadOnly(file) : SQLITE.open(file, assert.fail);
const countOf = (reader: EngineReader) => [...reader.range("key", {})].length;
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

function puts(count: number, valueBytes: number, first = 0) {
  return Array.from({ length: count }, (_, at) => {
    const key = Buffer.alloc(17);
    key.writeUInt32BE(first + at, 4);
    return { table: "key", key, value: Buffer.alloc(valueBytes, at) } satisfies Write;
  });
}

test("SQLite range and batch reads preserve row order, zero bytes, invalid UTF-8 and empty values", async () => {
  const file = open(newPath());
  const values = ["", "00", "00ff00", "c328", "efbbbf", "fffe00", "00".repeat(5000)];
  const rows = Array.from({ length: 700 }, (_, at) => ({
    table: "key" as const,
    key: Uint8Array.of(at >> 8, at, 0),
    value: Buffer.from(values[at % values.length] ?? "", "hex"),
  }));
  await file.write([rows.toReversed()]).flushed; // the order in the table differs from the order of the keys
  assert.deepEqual(
    Array.from(file.range("key", {}), (row) => row.map(hex)),
    rows.map(({ key, value }) => [hex(key), hex(value)]),
  );
  const wanted = [7, 650, 6, 2, 2, 404, 1, 3].map((at) => rows[at] ?? assert.fail());
  const batch = file.getBatch?.("key", [Buffer.from("missing"), ...wanted.map(({ key }) => key)]);
  assert.deepEqual(
    batch?.map((value) => value && hex(value)),
    [undefined, ...wanted.map(({ value }) => (value.length > 4096 ? undefined : hex(value)))],
  );
  await file.close();
});

test("SQLite's WAL is empty after every flush, even if the event loop keeps reading", async () => {
  const file = open(newPath());
  for (let round = 0; round < 5; round++) {
    const { flushed } = file.write([puts(100, 1000, 100 * round)]);
    const turn = () => new Promise((resolve) => setImmediate(resolve, "writing"));
    while ((await Promise.race([flushed, turn()])) === "writing") countOf(file);
    assert.deepEqual([walBytes(file.path), file.sizes().checkpointBytes], [0, 0]);
  }
  await file.close();
  assert.deepEqual(readdirSync(path.dirname(file.path)), ["1.sqlite"]);
});

test("an open read view postpones the SQLite checkpoint, and the pending checkpoint size is reported", async () => {
  const file = open(newPath());
  const view = file.view();
  const bytesBefore = statSync(file.path).size;
  await file.write([puts(100, 10_000)]).flushed;
  assert.deepEqual([countOf(view), countOf(file), statSync(file.path).size], [0, 100, bytesBefore]);
  const { checkpointBytes } = file.sizes();
  view.close();
  await eventually("the checkpoint has finished", () => file.sizes().checkpointBytes === 0);
  assert.deepEqual([walBytes(file.path), statSync(file.path).size], [0, bytesBefore + checkpointBytes]);
  await file.close();
});

test("SQLite's WAL does not grow if each view is replaced as soon as it is closed", async () => {
  const file = open(newPath());
  for (let round = 0; round < 10; round++) {
    const view = file.view();
    assert.equal(countOf(view), round);
    await file.write([puts(1, 100_000, round)]).flushed;
    assert.equal(countOf(view), round);
    assert.ok(walBytes(file.path) < 200_000, `${walBytes(file.path)} bytes in round ${round}`);
    view.close();
  }
  await file.close();
});

test("after a crash, a read-only open finds the rows in the WAL, and changes no file", async () => {
  const file = open(newPath());
  const view = file.view();
  await file.write([puts(100, 1000)]).flushed;
  const crashed = temporaryDirectory();
  cpSync(path.dirname(file.path), crashed, { recursive: true });
  view.close();
  await file.close();

  const contents = () => readdirSync(crashed).map((name) => [name, readFileSync(path.join(crashed, name))]);
  const before = contents();
  const reader = open(path.join(crashed, "1.sqlite"), true);
  assert.equal(countOf(reader), 100);
  await reader.close();
  assert.deepEqual(contents(), before);

  // The WAL of a lost database must not become part of a new one.
  rmSync(reader.path);
  for (const isReadOnly of [true, false]) {
    const empty = open(reader.path, isReadOnly);
    assert.equal(countOf(empty), 0);
    await empty.close();
  }
});

test("a truncated SQLite file is reported as corrupt", async () => {
  const file = open(newPath());
  await file.write([puts(2000, 100)]).flushed;
  await file.close();
  const { size } = statSync(file.path);
  for (const length of [size - 100, size - PAGE_BYTES, PAGE_BYTES, 100, 0]) {
    truncateSync(file.path, length);
    for (const isReadOnly of [true, false])
      assert.throws(() => countOf(open(file.path, isReadOnly)), { name: "CorruptionError" }, `${length} bytes`);
  }
});

test("a corrupt SQLite free list is reported when the file is opened, instead of failing a later write", async () => {
  const file = open(newPath());
  const rows = puts(10, 20_000);
  await file.write([rows, rows.map((row) => ({ ...row, value: undefined }))]).flushed;
  await file.close();
  await open(file.path).close();
  const image = readFileSync(file.path);
  const listPage = image.readUInt32BE(32); // in the database header; pages count from 1
  writeFileSync(file.path, image.fill(0xab, (listPage - 1) * PAGE_BYTES, listPage * PAGE_BYTES));
  assert.throws(() => open(file.path), { name: "CorruptionError", message: /list of free pages/ });
});

test("a SQLite file with a corrupt schema can be closed after its corruption was found", async () => {
  const name = newPath();
  await open(name).close();
  writeFileSync(name, readFileSync(name, "latin1").replaceAll("(k BLOB", "(j BLOB"), "latin1");
  const file = open(name);
  assert.throws(() => countOf(file), { name: "CorruptionError" });
  await file.close();
});

test("only the owner can read the database and its WAL", async () => {
  const file = open(newPath());
  await file.write([puts(1, 1)]).flushed;
  for (const name of [file.path, `${file.path}-wal`]) assert.equal(statSync(name).mode & 0o777, 0o600);
  await file.close();
});

test("the estimated size of a SQLite copy is within 10 % of its real size", async () => {
  for (const valueBytes of [30, 1200, 4200, 8300, 100_000]) {
    const rows = puts(Math.ceil(1e6 / (valueBytes + 60)), valueBytes);
    const file = newPath();
    const builder = SQLITE.build(file);
    await builder.append(rows);
    await builder.finish();
    const ratio = statSync(file).size / estimateDataBytes(rows.map(({ key, value }) => [key, value]));
    assert.ok(ratio > 0.9 && ratio < 1.1, `values of ${valueBytes} bytes: ${ratio}`);
  }
});
