// Tests stores whose key index exceeds the memory limit, and stores that have freed their index for a replacement.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { Scheduler } from "../../../src/db/api/index.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import "../../support/seeded-properties.ts";
import { runAllSteps } from "../../../src/base/index.ts";
import { readStore } from "../../../src/db/api/services/read-store.ts";
import { MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { memberInMemory } from "../../support/memory-host.ts";
import { command } from "./arbitraries.ts";

const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

function filled(keys: number, engine = new MemoryEngine()): Store {
  const store = new Store(engine);
  store.apply({ type: "lease-grant", id: 7n, ttlSeconds: 10 });
  for (let at = 0; at < keys; at++)
    store.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.from("v"), lease: 7n } });
  store.commit(1);
  return store;
}

test("a store that exceeds the memory limit reports a limit that is sufficient to open it", async () => {
  const property = fc.property(fc.array(command, { maxLength: 40, size: "max" }), fc.nat(5), (commands, chunk) => {
    const engine = new MemoryEngine();
    const store = filled(1, engine);
    for (const one of commands) {
      store.apply(one);
      store.continueCompaction(chunk);
    }
    store.commit(2);
    const oversized = runAllSteps(Store.opening(engine, 0));
    if (oversized instanceof Store) return assert.deepEqual([store.liveKeys, store.leases()], [0, []]);
    const opened = runAllSteps(Store.opening(engine, oversized.memoryBytes));
    assert.ok(opened instanceof Store);
    assert.deepEqual(opened.range(everything), store.range(everything));
  });
  await fc.assert(property, { numRuns: 300 });
});

test("an oversized store reports its exact memory requirement if every key has one revision", () => {
  const engine = new MemoryEngine();
  const { memoryBytes } = filled(100, engine);
  assert.deepEqual(runAllSteps(Store.opening(engine, memoryBytes - 1)), { memoryBytes });
});

test("the row checksum is verified even if the store exceeds the memory limit", () => {
  const engine = new MemoryEngine();
  filled(100, engine);
  const [key] = [...engine.range("key", {})].at(-1) ?? assert.fail();
  engine.commit([{ table: "key", key, value: undefined }]);
  assert.throws(() => runAllSteps(Store.opening(engine, 0)), /checksum/);
});

test("reads in progress fail instead of returning partial results when the store is replaced", () => {
  const store = filled(20_000);
  const compare = [{ ...everything, target: "version", result: "equal", operand: 1 }] as const;
  const reads = [
    store.ranging({ ...everything, countOnly: true, revision: 2 }),
    store.readTxn({ compare, success: [], failure: [] }),
    store.hashKv(0),
  ];
  for (const read of reads) assert.equal(read.next().done, false);
  store.replaced();
  for (const read of [...reads, store.hashing()])
    assert.deepEqual(runAllSteps<object>(read), { refused: "store-replaced" });
  assert.equal(store.leaseKeyFrom(7n, "secret"), "secret", "the freed index must not make a permission check pass");
});

test("readStore waits for the replacement store if the current store was replaced", async () => {
  const hosted = await memberInMemory();
  hosted.crash(); // its replica must not use the store that this test replaces
  const { member } = hosted;
  wholeReplica(member).watchable.store.replaced();
  const answer = readStore(
    member,
    new Scheduler(systemClock),
    (store) => store.ranging({ ...everything, countOnly: true }),
    { onCancel() {} },
  );
  wholeReplica(member).watchable.replaceStore(filled(3));
  assert.partialDeepStrictEqual(await answer, { count: 3 });
});
