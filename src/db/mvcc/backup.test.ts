// Tests backup round trips with data of various sizes, and the rejection of invalid files.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageWriter, runAllSteps } from "../../base/index.ts";
import { backupOf, restoreBackup } from "./backup.ts";
import { PAGE_BYTES } from "./bolt/pages.ts";
import { BoltError, BoltFile } from "./bolt/reader.ts";
import { boltPages, writeBolt } from "./bolt/writer.ts";
import { bytesOf } from "./bytes.ts";
import { ABSENT, lengthOfKeyValue, writeKeyValue } from "./key-value.ts";
import { decodeLease } from "./lease-record.ts";
import { RESTORED_REVISION_MAX, revisionKey } from "./revision.ts";
import type { Row } from "./storage/engine.ts";
import { MemoryEngine } from "./storage/memory-engine.ts";
import { Store } from "./store.ts";

function fileOf(store: Store): Buffer {
  store.commit(1);
  const { totalBytes, chunks } = store.backup();
  const file = Buffer.concat([...chunks]);
  assert.equal(file.length, totalBytes, "the announced length is exact");
  return file;
}

function restored(file: Uint8Array): Store {
  const engine = new MemoryEngine();
  for (const _ of restoreBackup(engine, (at, length) => file.subarray(at, at + length)));
  return new Store(engine);
}

function put(store: Store, key: string, value: Uint8Array): void {
  store.apply({ type: "put", request: { key: bytesOf(key), value } });
}

test("restoring a backup preserves keys, revisions, leases and the compaction revision", () => {
  const store = new Store(new MemoryEngine());
  store.apply({ type: "lease-grant", id: 77n, ttlSeconds: 60 });
  for (let count = 0; count < 5000; count++) put(store, `key${count % 700}`, new Uint8Array(count % 300));
  put(store, "large", new Uint8Array(1_500_000));
  store.apply({ type: "put", request: { key: bytesOf("leased"), value: bytesOf("x"), lease: 77n } });
  store.apply({ type: "delete-range", request: { key: bytesOf("key1") } });
  store.apply({ type: "compact", revision: store.revision });
  const copy = restored(fileOf(store));
  assert.equal(copy.revision, store.revision);
  assert.equal(copy.compactRevision, store.compactRevision);
  assert.deepEqual(runAllSteps(copy.hashKv(0)), runAllSteps(store.hashKv(0)));
  assert.deepEqual(copy.leaseKeys(77n), store.leaseKeys(77n));
});

test("the bbolt writer keeps no reference to the rows of a page that it has written", () => {
  const [rows, value] = [1000, new Uint8Array(500)];
  const pages = boltPages({ buckets: 1, rows, sizeBytes: rows * (value.length + 17) });
  const write = (afterPage: (keys: readonly Uint8Array[]) => void): Buffer => {
    const keys: Uint8Array[] = [];
    function* generate(): Generator<Row, void, undefined> {
      for (let main = 1; main <= rows; main++) {
        const key = revisionKey({ main, sub: 0 });
        keys.push(key);
        yield [key, value];
      }
    }
    const written: Uint8Array[] = [];
    for (const page of writeBolt([{ name: "key", rows: generate() }], { pages })) {
      written.push(page);
      afterPage(keys);
    }
    return Buffer.concat(written);
  };
  const erased = write((keys) => {
    for (const key of keys) key.fill(0);
  });
  assert.ok(erased.equals(write(() => undefined)));
});

test("a backup preserves key TTL deadlines, and stores the keys' leases as ordinary leases for etcd", () => {
  const store = new Store(new MemoryEngine());
  for (let lease = 1n; lease <= 3000n; lease++) {
    const request = { key: bytesOf(`${lease}`), value: bytesOf(""), lease: -lease, ttlSeconds: 9e9 };
    store.apply({ type: "put", request, timeMs: 5 });
  }
  const file = fileOf(store);
  assert.deepEqual(restored(file).leases(), store.leases());
  const rows = [...new BoltFile((at, length) => file.subarray(at, at + length)).rows("lease")];
  assert.equal(rows.filter(([, record]) => decodeLease(record).deadlineMs === undefined).length, 3000);
});

test("an empty store can be backed up and restored", () => {
  assert.equal(restored(fileOf(new Store(new MemoryEngine()))).revision, 1);
});

test("a backup's precomputed page count is sufficient for rows of every size", () => {
  for (let size = 0; size < 70_000; size = size * 2 + 1) {
    const engine = new MemoryEngine();
    const rows = Math.ceil(200_000 / (size + 50));
    const key = (row: number): Uint8Array => bytesOf(String(row).padStart(64, "0"));
    engine.commit(
      Array.from({ length: rows }, (_, row) => ({ table: "key", key: key(row), value: new Uint8Array(size) })),
    );
    const { chunks } = backupOf(engine.view(), { rows, sizeBytes: rows * (64 + size) });
    assert.equal(Buffer.concat([...chunks]).length % PAGE_BYTES, 0);
  }
});

test("a backup preserves long user names whose branch nodes exceed one page", () => {
  for (const length of [250, 2100, 5000]) {
    const names = Array.from({ length: Math.ceil(700_000 / length) }, (_, at) => String(at).padStart(length, "0"));
    const store = new Store(new MemoryEngine());
    const rows = names.map((name) => [bytesOf(name), new Uint8Array(100)] as const);
    const file = Buffer.concat([...store.backup([{ name: "authUsers", rows }]).chunks]);
    const read = [...new BoltFile((at, size) => file.subarray(at, at + size)).rows("authUsers")];
    assert.deepEqual(
      read.map(([key]) => Buffer.from(key).toString()),
      names,
    );
  }
});

test("restoring an empty, invalid or truncated backup throws BoltError", () => {
  const store = new Store(new MemoryEngine());
  for (let count = 0; count < 300; count++) put(store, `key${count}`, new Uint8Array(1000));
  const file = fileOf(store);
  for (const broken of [new Uint8Array(0), bytesOf("something else"), file.subarray(0, -1), file.subarray(0, 20_000)])
    assert.throws(() => restored(broken), BoltError);
});

test("a restore keeps revisions and versions exact up to the limit, and rejects larger ones", () => {
  const limit = RESTORED_REVISION_MAX;
  const highest = { main: limit, sub: 0, createRevision: limit, modRevision: limit, version: limit };
  const fileWith = (numbers: typeof highest): Buffer => {
    const kv = { ...ABSENT, key: bytesOf("k"), ...numbers };
    const writer = new MessageWriter(new Uint8Array(lengthOfKeyValue(kv)));
    writeKeyValue(writer, kv);
    const engine = new MemoryEngine();
    engine.commit([{ table: "key", key: revisionKey(numbers), value: writer.finish() }]);
    return Buffer.concat([...backupOf(engine.view(), { rows: 1, sizeBytes: 100 }).chunks]);
  };
  const store = restored(fileWith(highest));
  put(store, "k", bytesOf("v"));
  const kvs = [{ modRevision: limit + 1, version: limit + 1 }];
  assert.partialDeepStrictEqual(store.range({ key: bytesOf("k") }), { kvs });
  for (const name of Object.keys(highest))
    for (const value of [limit + 1, 2 ** 56])
      assert.throws(() => restored(fileWith({ ...highest, [name]: value })), /above the limit/, name);
});
