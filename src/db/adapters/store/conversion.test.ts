import assert from "node:assert/strict";
import { globSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import type { EngineReader, Write } from "../../mvcc/index.ts";
import { SQLITE } from "../sqlite/sqlite-format.ts";
import { EngineDirectory } from "./engine-directory.ts";
import type { FileBuilder } from "./store-file.ts";

const OPTIONS = { identity: { clusterId: 1n, memberId: 1n }, onFailure: assert.fail };
const NO_LIMITS = { reserveBytes: () => 0, beforeBatch: () => undefined };
const UNCONVERTED = { version: 2, files: ["a/1.mdb", "a/1.mdb-lock"] };

const put = (key: string, value = "v"): Write => ({ table: "key", key: Buffer.from(key), value: Buffer.from(value) });
const keysOf = (reader: EngineReader) => Array.from(reader.range("key", {}), ([key]) => Buffer.from(key)).join("");

/** Opens a directory of format version 2, whose engine "a" has the keys x and y. */
async function oldDirectory() {
  const directory = temporaryDirectory();
  await new EngineDirectory(directory, OPTIONS).close();
  const versionFile = path.join(directory, "version");
  writeFileSync(versionFile, readFileSync(versionFile, "utf8").replace('"version":3', '"version":2'));
  const engines = new EngineDirectory(directory, OPTIONS);
  const engine = engines.open("a");
  engine.commit([put("x"), put("y")]);
  await engine.flushed();
  const state = () => ({
    version: JSON.parse(readFileSync(versionFile, "utf8")).version,
    files: globSync("*/*", { cwd: directory }).sort(),
  });
  return { directory, engines, engine, state, [Symbol.asyncDispose]: () => engines.close() };
}

test("a version 2 store directory keeps using lmdb after defragmentation and for new engines", async () => {
  await using old = await oldDirectory();
  await old.engines.defragment();
  old.engines.open("b");
  assert.deepEqual(old.state(), { version: 2, files: ["a/2.mdb", "a/2.mdb-lock", "b/1.mdb", "b/1.mdb-lock"] });
});

test("conversion to SQLite preserves open views and concurrent commits, and covers newly opened engines", async () => {
  await using old = await oldDirectory();
  const { engines, engine } = old;
  const view = engine.view();
  const converted = engines.convert(NO_LIMITS);
  engine.commit([put("z")]);
  engines.open("b");
  await converted;
  engines.open("c");
  assert.deepEqual([engines.format, keysOf(view), keysOf(engine)], ["sqlite", "xy", "xyz"]);
  await engines.close();
  assert.deepEqual(old.state(), { version: 3, files: ["a/2.sqlite", "b/2.sqlite", "c/1.sqlite"] });
  const reopened = new EngineDirectory(old.directory, OPTIONS);
  assert.equal(keysOf(reopened.open("a")), "xyz");
  await reopened.close();
});

const FAULTS: Record<string, (builder: FileBuilder, file: string) => Partial<FileBuilder>> = {
  "a missing row": ({ append }) => ({ append: (writes) => append(writes.slice(0, -1)) }),
  "an extra row": ({ append }) => ({ append: (writes) => append([...writes, put("zz")]) }),
  "a wrong value": ({ append }) => ({ append: (writes) => append([...writes, put("x", "w")]) }),
  "missing pages": ({ finish }, file) => ({ finish: () => finish().then(() => truncateSync(file, 8192)) }),
};

for (const [fault, inject] of Object.entries(FAULTS)) {
  test(`a converted SQLite copy with ${fault} is discarded, and is not reported as corruption`, async (t) => {
    await using old = await oldDirectory();
    const { build } = SQLITE;
    t.mock.method(SQLITE, "build", (file: string) => {
      const builder = build(file);
      return { ...builder, ...inject(builder, file) };
    });
    await assert.rejects(old.engines.convert(NO_LIMITS), { name: "StorageError", message: /the copy is faulty/ });
    assert.deepEqual(old.state(), UNCONVERTED);
    old.engine.commit([put("z")]);
    await old.engine.flushed();
    assert.equal(keysOf(old.engine), "xyz");
  });
}

test("a defragmentation succeeds although a concurrent conversion is aborted", async () => {
  await using old = await oldDirectory();
  let batches = 0;
  const beforeBatch = () => assert.ok(++batches < 2, "aborted");
  const conversion = old.engines.convert({ ...NO_LIMITS, beforeBatch });
  await Promise.all([assert.rejects(conversion, /aborted/), old.engines.defragment()]);
  assert.deepEqual(old.state(), { version: 2, files: ["a/2.mdb", "a/2.mdb-lock"] });
});

test("a snapshot may replace an engine at any point of its conversion", async () => {
  for (const removedAt of [1, 2, 3]) {
    await using old = await oldDirectory();
    let batches = 0;
    const beforeBatch = () => {
      if (++batches === removedAt) old.engines.remove("a");
    };
    await old.engines.convert({ ...NO_LIMITS, beforeBatch });
    assert.deepEqual(old.state().files, []);
  }
});
