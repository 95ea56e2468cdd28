// The cost of a request must be proportional to the size of its response. These tests count visited keys and record
// reads instead of measuring time.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { decodeText, encodeText } from "../../../src/base/index.ts";
import { isRefused, MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { KeyHistory } from "../../../src/db/mvcc/key-history.ts";

const KEYS = 20_000;
const ALL = { key: encodeText("k"), rangeEnd: encodeText("l") };
const keyOf = (number: number, suffix = "") => encodeText(`k${String(number).padStart(6, "0")}${suffix}`);
const put = (store: Store, key: Uint8Array, lease = 0n) =>
  store.apply({ type: "put", request: { key, value: key, lease } });

function filled(engine = new MemoryEngine()): Store {
  const store = new Store(engine);
  for (let at = 0; at < KEYS; at++) put(store, keyOf(at));
  return store;
}

function countVisits(t: TestContext): { visits: number } {
  const counter = { visits: 0 };
  for (const name of ["at", "existsAt", "outlives"] as const) {
    const original: (at: number) => unknown = KeyHistory.prototype[name];
    function counting(this: KeyHistory, at: number) {
      counter.visits++;
      return original.call(this, at);
    }
    Object.assign(KeyHistory.prototype, { [name]: counting });
    t.after(() => Object.assign(KeyHistory.prototype, { [name]: original }));
  }
  return counter;
}

test("ranges, counts, comparisons and deletions skip deleted keys, also after a restart", (t) => {
  const engine = new MemoryEngine();
  const written = filled(engine);
  written.apply({ type: "delete-range", request: ALL });
  put(written, keyOf(KEYS / 2));
  written.commit(1);
  const counter = countVisits(t);
  for (const store of [written, new Store(engine)]) {
    counter.visits = 0;
    for (const options of [{}, { countOnly: true }, { sortTarget: "create", sortOrder: "descend" }] as const)
      assert.partialDeepStrictEqual(store.range({ ...ALL, ...options }), { count: 1 });
    const request = {
      compare: [{ ...ALL, target: "version", result: "equal", operand: 1 }],
      success: [{ type: "delete-range", request: ALL }],
      failure: [],
    } as const;
    assert.deepEqual(store.apply({ type: "txn", request, visitsMax: 2 * KEYS - 1 }).result, {
      refused: "txn-too-large",
    });
    assert.equal(store.apply({ type: "txn", request, visitsMax: 2 * KEYS }).events.length, 1);
    assert.ok(counter.visits < 1000, `${counter.visits} visits`);
  }
});

test("reading the last key of a range costs no more than reading the first key", (t) => {
  const store = filled();
  const counter = countVisits(t);
  const [first = 0, last = 0] = (["ascend", "descend"] as const).map((sortOrder) => {
    counter.visits = 0;
    const kvs = [{ key: keyOf(sortOrder === "ascend" ? 0 : KEYS - 1) }];
    assert.partialDeepStrictEqual(store.range({ ...ALL, sortOrder, limit: 1 }), { kvs, more: true, count: KEYS });
    return counter.visits;
  });
  assert.ok(last <= first, `${last} visits, against ${first}`);
});

test("a descending range of many chunks is the reverse of the ascending one, also at an old revision", () => {
  const store = filled();
  const { revision } = store;
  store.apply({ type: "delete-range", request: { key: keyOf(1000), rangeEnd: keyOf(3000) } });
  for (let at = 0; at < KEYS; at += 7) put(store, keyOf(at, "\0"));
  for (const at of [revision, 0]) {
    const request = { key: keyOf(10), rangeEnd: keyOf(KEYS - 10), revision: at };
    const ascending = store.range(request);
    assert.ok(!isRefused(ascending));
    const kvs = ascending.kvs.toReversed();
    assert.deepEqual(store.range({ ...request, sortOrder: "descend" }), { ...ascending, kvs });
    const page = { ...ascending, kvs: kvs.slice(0, 1234), more: true };
    assert.deepEqual(store.range({ ...request, sortOrder: "descend", limit: 1234 }), page);
  }
});

for (const isPinned of [true, false]) {
  test(`a paginated list has linear cost during writes, ${isPinned ? "at one revision" : "at the newest revision"}`, (t) => {
    const store = filled();
    const revision = isPinned ? store.revision : 0;
    for (let at = 0; at < KEYS; at += 10) put(store, keyOf(at, "+"));
    const counter = countVisits(t);
    let [key, left] = [ALL.key, isPinned ? KEYS : store.liveKeys];
    while (left > 0) {
      const page = store.range({ ...ALL, key, revision, limit: 250 });
      assert.ok(!isRefused(page));
      assert.equal(page.count, left);
      left -= page.kvs.length;
      const last = page.kvs.at(-1)?.key ?? assert.fail("an empty page");
      store.apply({ type: "delete-range", request: { key: last } });
      key = encodeText(`${decodeText(last)}\0`);
    }
    assert.ok(counter.visits < 6 * KEYS, `${counter.visits} visits`);
  });
}

test("a keysOnly range reads records only for keys that were overwritten after the requested revision", (t) => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  store.apply({ type: "lease-grant", id: 7n, ttlSeconds: 60 });
  for (let at = 0; at < 3; at++) put(store, keyOf(at), at === 0 ? 0n : 7n);
  const { revision } = store;
  put(store, keyOf(2));
  store.commit(1);
  const reads = t.mock.method(engine, "get");
  const list = store.range({ ...ALL, revision, keysOnly: true });
  assert.deepEqual(isRefused(list) || list.kvs.map(({ lease }) => lease), [0n, 7n, 7n]);
  assert.equal(reads.mock.callCount(), 1);
});

test("a large or paginated range does not evict or populate the record cache", (t) => {
  const engine = new MemoryEngine();
  const store = filled(engine);
  for (let at = KEYS; at < 5 * KEYS; at++) put(store, keyOf(at));
  store.commit(1);
  store.range({ key: keyOf(0) });
  store.range({ ...ALL, limit: 100 });
  store.range(ALL);
  const reads = t.mock.method(engine, "get");
  store.range({ key: keyOf(0) });
  assert.equal(reads.mock.callCount(), 0);
  store.range({ key: keyOf(1) });
  assert.equal(reads.mock.callCount(), 1);
});

test("compaction updates the store's size and checksum without reading large values, even after a restart", (t) => {
  const engine = new MemoryEngine();
  const putLarge = (store: Store, index: number) => {
    for (let at = 0; at < 5; at++)
      store.apply({ type: "put", request: { key: keyOf(0), value: new Uint8Array(100_000).fill(at) } });
    store.commit(index);
  };
  putLarge(new Store(engine), 1);
  const store = new Store(engine);
  putLarge(store, 2);
  const get = t.mock.method(engine, "get");
  store.apply({ type: "compact", revision: store.revision });
  while (!store.continueCompaction(100));
  store.commit(3);
  assert.equal(get.mock.calls.filter((call) => call.arguments[0] === "key").length, 0);
  assert.ok(store.sizeBytes < 101_000);
  assert.equal(new Store(engine).sizeBytes, store.sizeBytes); // opening it verifies the checksum
});
