// Reading a range in chunks: changes to the store in between don't affect the result.
//   KEELSON_SEED=17   generates other stores
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  type Command,
  isRefused,
  MemoryEngine,
  type Refused,
  StepBudget,
  Store,
  type StoredKeyValue,
} from "../../../src/db/mvcc/index.ts";
import { command, rangeRequest } from "./arbitraries.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261124);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/pages.sim.test.ts`;
const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

function keysOf(chunk: readonly StoredKeyValue[] | Refused): readonly string[] {
  assert.ok(!isRefused(chunk));
  return chunk.map(({ key }) => Buffer.from(key).toString());
}

function storeAfter(commands: readonly Command[]): Store {
  const store = new Store(new MemoryEngine());
  for (const one of commands) store.apply(one);
  return store;
}

test(`a range with a limit returns a prefix of the full range at any revision (${replay})`, async () => {
  const property = fc.property(
    fc.array(command, { maxLength: 40, size: "max" }),
    fc.nat(30),
    fc.integer({ min: 1, max: 5 }),
    (commands, back, limit) => {
      const store = storeAfter(commands);
      const revision = Math.max(store.revision - back, store.compactRevision, 1);
      const whole = store.range({ ...everything, revision });
      assert.ok(!isRefused(whole));
      const cut = store.range({ ...everything, revision, limit });
      assert.deepEqual(cut, { ...whole, kvs: whole.kvs.slice(0, limit), more: whole.kvs.length > limit });
      const counted = store.range({ ...everything, revision, countOnly: true });
      assert.deepEqual(counted, { ...whole, kvs: [] });
    },
  );
  await fc.assert(property, { seed, numRuns: 500 });
});

test(`a chunked range is consistent despite writes and compactions between chunks (${replay})`, async () => {
  const seen = { chunks: 0, compactedMeanwhile: 0 };
  const property = fc.property(
    fc.array(command, { maxLength: 40, size: "max" }),
    fc.array(command, { maxLength: 40, size: "max" }),
    rangeRequest,
    fc.record({ keysMax: fc.integer({ min: 1, max: 3 }), bytesMax: fc.integer({ min: 1, max: 30 }) }),
    (before, meanwhile, drawn, chunk) => {
      const store = storeAfter(before);
      const request = { ...drawn, ...everything, revision: 0 };
      const expected = store.range(request);
      const reading = store.openRange(request);
      if (isRefused(reading) || isRefused(expected)) return assert.deepEqual(reading, expected);
      const others = meanwhile[Symbol.iterator]();
      const disturb = (): void => {
        const other = others.next();
        if (other.done !== true) store.apply(other.value);
        store.apply({ type: "compact", revision: store.revision });
        store.continueCompaction(3);
      };
      for (const _ of reading.prepare(new StepBudget(1))) disturb();
      const kvs: StoredKeyValue[] = [];
      while (!reading.isDone) {
        const next: readonly StoredKeyValue[] | Refused = reading.next(chunk);
        assert.ok(!isRefused(next) && next.length <= chunk.keysMax);
        kvs.push(...next);
        seen.chunks++;
        disturb();
      }
      assert.deepEqual({ revision: reading.revision, kvs, more: reading.more, count: reading.count }, expected);
      if (store.compactRevision > reading.at) seen.compactedMeanwhile++;
      reading.release();
      while (!store.continueCompaction(3));
    },
  );
  await fc.assert(property, { seed, numRuns: 1000 });
  assert.ok(seen.chunks > 500 && seen.compactedMeanwhile > 50, JSON.stringify(seen));
});

test("a released range cursor remains readable until its revision is compacted", () => {
  const store = new Store(new MemoryEngine());
  for (const key of ["a", "b", "c"])
    store.apply({ type: "put", request: { key: Buffer.from(key), value: Buffer.from(key) } });
  const reading = store.openRange(everything);
  assert.ok(!isRefused(reading));
  for (const _ of reading.prepare(new StepBudget()));
  reading.release();
  const chunk = { keysMax: 1, bytesMax: 1 };
  assert.deepEqual(keysOf(reading.next(chunk)), ["a"]);
  store.apply({ type: "put", request: { key: Buffer.from("b"), value: Buffer.from("2") } });
  assert.deepEqual(keysOf(reading.next(chunk)), ["b"]);
  store.apply({ type: "compact", revision: store.revision });
  assert.deepEqual(reading.next(chunk), { refused: "compacted" });
});

test("a cursor fails when its store is replaced", () => {
  const store = storeAfter([{ type: "put", request: { key: Buffer.from("a"), value: Buffer.from("1") } }]);
  const reading = store.openRange(everything);
  assert.ok(!isRefused(reading));
  for (const _ of reading.prepare(new StepBudget()));
  store.replaced();
  assert.deepEqual(reading.next({ keysMax: 1, bytesMax: 1 }), { refused: "store-replaced" });
});
