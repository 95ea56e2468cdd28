import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import path from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { describeEngine } from "../../../../test/db/mvcc/engine-conformance.ts";
import { temporaryDirectory } from "../../../../test/support/temporary-directory.ts";
import { Prng } from "../../../base/index.ts";
import { type Engine, MemoryEngine, SnapshotLoader, Store, type Write } from "../../mvcc/index.ts";
import { DiskEngine } from "./disk-engine.ts";

const seed = process.env["KEELSON_SEED"] ?? "1";
const opened: DiskEngine[] = [];
const scratch = temporaryDirectory();
let directories = 0;

after(async () => {
  for (const engine of opened) await engine.close();
});

const key = (n: number): Uint8Array => Buffer.from(`k${String(n).padStart(6, "0")}`);
const put = (n: number, value: string): Write => ({ table: "key", key: key(n), value: Buffer.from(value) });

function rowsOf(engine: Pick<Engine, "range">, bounds = {}): string[] {
  return [...engine.range("key", bounds)].map(([at, value]) => `${Buffer.from(at)}=${Buffer.from(value)}`);
}

function openEngine(directory = path.join(scratch, String(directories++)), viewMsMax?: number): DiskEngine {
  const onFailure = (error: Error): void => assert.fail(error);
  const engine = new DiskEngine(directory, { onFailure, ...(viewMsMax !== undefined && { viewMsMax }) });
  opened.push(engine);
  return engine;
}

describeEngine("the Engine interface", () => {
  const engine = openEngine();
  return { engine, flush: () => engine.flushed(), crash: undefined };
});

test("onNextFlush calls its listener once, when the next commit is durable", async () => {
  const engine = openEngine();
  const flushedCommits: number[] = [];
  engine.onNextFlush(() => flushedCommits.push(engine.flushedCommits));
  for (const n of [1, 2]) {
    engine.commit([put(n, "value")]);
    await engine.flushed();
  }
  assert.deepEqual(flushedCommits, [1]);
});

test("a range over large rows returns all of them, but copies only a few at a time", async () => {
  const engine = openEngine();
  const value = new Uint8Array(512 * 1024);
  engine.commit(Array.from({ length: 40 }, (_, n) => ({ table: "key", key: key(n), value })));
  await engine.flushed();
  const before = process.memoryUsage().arrayBuffers;
  const [first] = engine.range("key", {});
  const copied = process.memoryUsage().arrayBuffers - before;
  assert.ok(first !== undefined && copied < 4 * value.length, `${copied} bytes for the first row`);
  assert.equal([...engine.range("key", {})].length, 40);
});

test(`DiskEngine reads match MemoryEngine with any number of pending commits (KEELSON_SEED=${seed})`, async () => {
  const random = new Prng(`${seed}/disk-engine`);
  const [engine, model] = [openEngine(), new MemoryEngine()];
  for (let round = 0; round < 120; round++) {
    const writes = Array.from({ length: random.integer({ from: 0, to: 60 }) }, (_, at): Write => {
      const place = {
        table: random.pick(["key", "lease", "meta"] as const),
        key: key(random.integer({ from: 0, to: 300 })),
      };
      return { ...place, value: random.chance(0.3) ? undefined : Buffer.from(`${round}.${at}`) };
    });
    engine.commit(writes);
    model.commit(writes);
    if (random.chance(0.3)) await (random.chance(0.5) ? engine.flushed() : new Promise(setImmediate));
    const [low, high] = [random.integer({ from: 0, to: 300 }), random.integer({ from: 0, to: 300 })].sort(
      (a, b) => a - b,
    );
    for (const bounds of [{}, { from: key(low ?? 0), to: key(high ?? 0) }, { from: key(low ?? 0) }]) {
      assert.deepEqual(rowsOf(engine, bounds), rowsOf(model, bounds));
    }
    for (const table of ["key", "lease", "meta"] as const) {
      const at = key(random.integer({ from: 0, to: 300 }));
      assert.deepEqual(Buffer.from(engine.get(table, at) ?? "none"), Buffer.from(model.get(table, at) ?? "none"));
    }
  }
  await engine.flushed();
  assert.equal(engine.flushedCommits, engine.commits);
});

test("flushed commits survive reopening the engine", async () => {
  const directory = path.join(scratch, "again");
  const first = new DiskEngine(directory, { onFailure: (error) => assert.fail(error) });
  first.commit(Array.from({ length: 5000 }, (_, n) => put(n, "one")));
  first.commit([put(7, "two"), { table: "key", key: key(8), value: undefined }]);
  await first.close();
  const again = openEngine(directory);
  const rows = rowsOf(again);
  assert.equal(rows.length, 4999);
  assert.deepEqual(rows.slice(6, 9), ["k000006=one", "k000007=two", "k000009=one"]);
});

test("a read view includes pending commits, and is unaffected by later commits and defragmentation", async () => {
  const engine = openEngine();
  engine.commit([put(1, "a")]);
  await engine.flushed();
  engine.commit([put(2, "b")]);
  const view = engine.view();
  engine.commit([put(1, "c"), put(2, "c"), put(3, "c")]);
  await engine.defragment();
  engine.commit([put(4, "d")]);
  assert.deepEqual(rowsOf(view), ["k000001=a", "k000002=b"]);
  assert.deepEqual(rowsOf(engine), ["k000001=c", "k000002=c", "k000003=c", "k000004=d"]);
  view.close();
  assert.throws(() => rowsOf(view), /this view of the store is closed/);
});

test("a transient range returns whole values, and leaves pending and stored rows intact", async () => {
  const engine = openEngine();
  engine.commit([put(1, "a".repeat(20_000)), put(2, "b"), put(4, "d".repeat(20_000))]);
  await engine.flushed();
  engine.commit([put(3, "c".repeat(20_000))]);
  const lengths = () => Array.from(engine.range("key", { isTransient: true }), ([, value]) => value.length);
  for (let pass = 0; pass < 2; pass++) assert.deepEqual(lengths(), [20_000, 1, 20_000, 20_000]);
});

test("a read view does not time out while it is being read", async () => {
  const msMax = 100;
  const engine = openEngine(undefined, msMax);
  engine.commit(Array.from({ length: 10 }, (_, n) => put(n, "v")));
  const view = engine.view();
  let rows = 0;
  for (const _ of view.range("key", {})) {
    rows++;
    await delay(msMax / 2);
  }
  assert.equal(rows, 10);
});

test("an idle read view times out, and later reads throw", async () => {
  const engine = openEngine(undefined, 1);
  engine.commit([put(1, "a")]);
  const view = engine.view();
  await new Promise((resolve) => setTimeout(resolve, 20));
  assert.throws(() => view.get("key", key(1)), /open for too long/);
});

test("defragmenting frees space, keeps every row, and leaves one file", async () => {
  const directory = path.join(scratch, "defragment");
  const engine = openEngine(directory);
  engine.commit(Array.from({ length: 20_000 }, (_, n) => put(n, "x".repeat(200))));
  engine.commit(Array.from({ length: 18_000 }, (_, n): Write => ({ table: "key", key: key(n), value: undefined })));
  await engine.flushed();
  const before = engine.sizes();
  assert.ok(before.bytesInUse * 4 < before.bytesOnDisk, JSON.stringify(before));
  const during = engine.defragment();
  engine.commit([put(1, "meanwhile")]);
  assert.equal(rowsOf(engine).length, 2001);
  await during;
  await engine.flushed();
  const now = engine.sizes();
  assert.ok(now.bytesOnDisk * 4 < before.bytesOnDisk, JSON.stringify(now));
  assert.equal(rowsOf(engine)[0], "k000001=meanwhile");
  assert.equal(rowsOf(engine).length, 2001);
  assert.deepEqual(readdirSync(directory).sort(), ["2.sqlite", "2.sqlite-wal"]);
  await engine.close();
  opened.splice(opened.indexOf(engine), 1);
  assert.equal(rowsOf(openEngine(directory)).length, 2001);
});

test("a defragmented file accepts further small and large writes", async () => {
  const big = (n: number): Write => ({ table: "key", key: key(n), value: Buffer.alloc(100_000, n) });
  for (let round = 0; round < 2; round++) {
    const engine = openEngine();
    for (let n = 0; n < 40; n++) {
      engine.commit([big(n), { table: "meta", key: key(0), value: Buffer.from(`${n}`) }]);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    engine.commit(Array.from({ length: 39 }, (_, n): Write => ({ table: "key", key: key(n), value: undefined })));
    if (round % 2 === 0) await engine.flushed();
    await engine.defragment();
    for (let n = 100; n < 110; n++) {
      engine.commit([put(n, "x".repeat(10_000)), { table: "meta", key: key(0), value: Buffer.from(`${n}`) }]);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await engine.flushed();
    assert.equal(rowsOf(engine).length, 11);
  }
});

test("the only row of a table can be inserted and deleted repeatedly", async () => {
  const engine = openEngine();
  for (let round = 0; round < 20; round++) {
    engine.commit([put(1, "here")]);
    if (round % 3 === 0) await engine.flushed();
    engine.commit([{ table: "key", key: key(1), value: undefined }]);
    await engine.flushed();
    assert.deepEqual(rowsOf(engine), []);
  }
});

test("a store's ranges are correct with stored, pending, buffered, cached and large records", async () => {
  const random = new Prng(`${seed}/ranges`);
  const engine = openEngine();
  const stores = [new Store(engine), new Store(new MemoryEngine())];
  for (let index = 1; index <= 1000; index++) {
    const value = Buffer.alloc(random.pick([0, 10, 300, 5000]), index);
    const request = { key: key(random.integer({ from: 0, to: 600 })), value };
    for (const store of stores) store.apply({ type: "put", request });
    if (index % 300 === 0) for (const store of stores) store.commit(index);
    if (index === 600) await engine.flushed();
  }
  for (const options of [{ limit: 70 }, { sortOrder: "descend" }, { revision: 500 }] as const) {
    const [actual, expected] = stores.map((store) => store.range({ key: key(0), rangeEnd: key(999), ...options }));
    assert.deepEqual(actual, expected);
  }
});

test("a snapshot stream reproduces the store", async () => {
  const store = new Store(openEngine());
  for (let index = 1; index <= 3000; index++) {
    store.apply({ type: "put", request: { key: key(index % 700), value: Buffer.from(`v${index}`) } });
    if (index % 500 === 0) store.commit(index);
  }
  const copy = openEngine();
  const loader = new SnapshotLoader(copy);
  for (const chunk of store.snapshot()) assert.equal(loader.push(chunk), undefined);
  assert.equal(loader.finish(), undefined);
  const loaded = new Store(copy);
  assert.deepEqual([loaded.appliedIndex, loaded.revision, loaded.hash()], [3000, store.revision, store.hash()]);
});
