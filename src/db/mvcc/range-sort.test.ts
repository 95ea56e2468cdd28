import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { runAllSteps } from "../../base/index.ts";
import { DEFAULT_THRESHOLDS, isRefused, MemoryEngine, Store } from "./index.ts";

test("sorting by value gives the order of a stable sort, however many runs and merge passes it needs", async () => {
  const values = fc.array(fc.stringMatching(/^[ab]{0,3}$/), { maxLength: 120, size: "max" });
  const options = fc.record({
    limit: fc.nat(40),
    sortOrder: fc.constantFrom("ascend", "descend"),
    recordCacheBytes: fc.constantFrom(100, 1000, 4000, 1e6),
    // Many other records make the range look up its own, and few make it scan the store.
    otherKeys: fc.constantFrom(0, 5, 250),
  });
  const property = fc.property(values, options, (texts, { limit, sortOrder, recordCacheBytes, otherKeys }) => {
    const thresholds = { ...DEFAULT_THRESHOLDS, recordCacheBytes, rangeBatchKeys: 7, sortRunKeys: 9 };
    const store = runAllSteps(Store.opening(new MemoryEngine(), Number.POSITIVE_INFINITY, thresholds));
    assert.ok(store instanceof Store);
    const kvs = texts.map((text, at) => ({ key: Buffer.of(1, at), value: Buffer.from(text) }));
    const put = (key: Buffer, value = Buffer.from("ab")) => store.apply({ type: "put", request: { key, value } });
    // Besides the versions to sort, the store has older, deleted, newer and unrelated ones.
    for (const key of [Buffer.of(1), ...kvs.slice(0, 3).map(({ key }) => key)]) put(key);
    store.apply({ type: "delete-range", request: { key: Buffer.of(1) } });
    for (let at = 0; at < otherKeys; at++) put(Buffer.of(2 * (at % 2), at));
    for (const { key, value } of kvs.toReversed()) put(key, value);
    const { revision } = store;
    for (const key of [Buffer.of(1), ...kvs.slice(-3).map(({ key }) => key)]) put(key);
    const range = { key: Buffer.of(1), rangeEnd: Buffer.of(2), revision };
    const result = store.range({ ...range, sortTarget: "value", sortOrder, limit });
    assert.ok(!isRefused(result));
    const sign = sortOrder === "ascend" ? 1 : -1;
    const expected = kvs.toSorted((a, b) => sign * a.value.compare(b.value)).slice(0, limit || undefined);
    assert.deepEqual(
      [result.kvs.map(({ key }) => key[1]), result.count, result.more],
      [expected.map(({ key }) => key[1]), kvs.length, expected.length < kvs.length],
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test("sorting by value scans a store that the range fills, but not one with large values elsewhere", (t) => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  const put = (key: Buffer, bytes: number) =>
    store.apply({ type: "put", request: { key, value: Buffer.alloc(bytes) } });
  const scans = (): boolean => {
    const range = t.mock.method(engine, "range");
    store.range({ key: Buffer.of(1), rangeEnd: Buffer.of(2), sortTarget: "value", sortOrder: "ascend", limit: 10 });
    range.mock.restore();
    return range.mock.callCount() > 0;
  };
  for (let at = 0; at < 200; at++) put(Buffer.of(1, at), 10);
  assert.equal(scans(), true);
  put(Buffer.of(2), 500_000);
  assert.equal(scans(), false);
});
