import assert from "node:assert/strict";
import test from "node:test";
import { ABSENT, type StoredKeyValue } from "../key-value.ts";
import { DEFAULT_THRESHOLDS } from "../thresholds.ts";
import { RecordCache } from "./record-cache.ts";

const record = (bytes: number): StoredKeyValue => ({ ...ABSENT, value: new Uint8Array(bytes) });

test("RecordCache returns a record only for its exact revision and sub-revision", () => {
  const cache = new RecordCache();
  const [first, second] = [record(1), record(2)];
  cache.set({ main: 5, sub: 0 }, first);
  cache.set({ main: 5, sub: 1 }, second);
  assert.equal(cache.get({ main: 5, sub: 0 }), first);
  assert.equal(cache.get({ main: 5, sub: 1 }), second);
  assert.equal(cache.get({ main: 6, sub: 0 }), undefined);
  cache.set({ main: 5, sub: 5000 }, first);
  assert.equal(cache.get({ main: 5, sub: 5000 }), undefined);
  assert.equal(
    cache.get({ main: 6, sub: 904 }),
    undefined,
    "a large sub-revision does not collide with the next revision",
  );
});

test("RecordCache keeps recently used records and stays within its size limit", () => {
  const cache = new RecordCache({ ...DEFAULT_THRESHOLDS, recordCacheBytes: 20_000 });
  for (let main = 0; main < 1000; main++) {
    cache.set({ main, sub: 0 }, record(800));
    cache.get({ main: 0, sub: 0 });
  }
  const kept = Array.from({ length: 1000 }, (_, main) => main).filter(
    (main) => cache.get({ main, sub: 0 }) !== undefined,
  );
  assert.ok(kept.includes(0), "the frequently read record is kept");
  assert.ok(kept.includes(999));
  assert.ok(kept.length <= 20, `${kept.length} records of 1,000 bytes are kept`);
});

test("RecordCache distinguishes the sub-revisions of a very high revision", () => {
  const cache = new RecordCache();
  cache.set({ main: 1e15, sub: 0 }, ABSENT);
  assert.equal(cache.get({ main: 1e15, sub: 1 }), undefined);
});
