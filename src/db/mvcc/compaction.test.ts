import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, runAllSteps } from "../../base/index.ts";
import { bytesOf } from "./bytes.ts";
import type { Command, RequestOp, TxnRequest } from "./requests.ts";
import { revisionOf } from "./revision.ts";
import { StepBudget } from "./step-budget.ts";
import { MemoryEngine } from "./storage/memory-engine.ts";
import { Store } from "./store.ts";

const put = (store: Store, key: string): void =>
  void store.apply({ type: "put", request: { key: bytesOf(key), value: bytesOf("x") } });
const deleteKey = (store: Store, key: string): void =>
  void store.apply({ type: "delete-range", request: { key: bytesOf(key) } });

test("reopening a store in the middle of a compaction does not resurrect a deleted key", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (const key of ["a", "a", "a", "b"]) put(store, key);
  deleteKey(store, "a");
  put(store, "b");
  store.apply({ type: "compact", revision: store.revision });
  for (let isDone = false; !isDone;) {
    isDone = store.continueCompaction(1);
    store.commit(1);
    assert.partialDeepStrictEqual(new Store(engine).range({ key: bytesOf("a") }), { count: 0 });
  }
});

test("a transaction's limit on visited keys does not depend on compaction progress", () => {
  const request: TxnRequest = {
    compare: [],
    success: [
      { type: "range", request: { key: bytesOf("a"), rangeEnd: bytesOf("z") } },
      { type: "put", request: { key: bytesOf("a"), value: bytesOf("x") } },
    ],
    failure: [],
  };
  for (const visitsMax of [1, 2, 3, 4, 5]) {
    const answers = [true, false].map((isCompacted) => {
      const store = new Store(new MemoryEngine());
      for (const key of ["a", "b", "c", "d", "e"]) put(store, key);
      for (const key of ["b", "c", "e"]) deleteKey(store, key);
      store.apply({ type: "compact", revision: store.revision });
      if (isCompacted) store.continueCompaction(Number.POSITIVE_INFINITY);
      store.apply({ type: "txn", request, visitsMax });
      return store.hash();
    });
    assert.equal(answers[0], answers[1], `of at most ${visitsMax} keys`);
  }
});

test("a store that is opened in the middle of a compaction finishes it", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (const key of ["a", "a", "a", "b", "b"]) put(store, key);
  store.apply({ type: "compact", revision: store.revision });
  assert.equal(store.continueCompaction(1), false);
  store.commit(1);
  const opened = new Store(engine);
  assert.equal(opened.compaction, "running");
  opened.continueCompaction(Number.POSITIVE_INFINITY);
  opened.commit(2);
  assert.equal(new Store(engine).compaction, "done");
});

test("a tombstone left by one compaction is removed by the next, even after a restart", () => {
  const sizes = [false, true].map((restarts) => {
    const engine = new MemoryEngine();
    let store = new Store(engine);
    const compact = (): void => {
      store.apply({ type: "compact", revision: store.revision });
      store.continueCompaction(Number.POSITIVE_INFINITY);
      store.commit(store.revision);
    };
    put(store, "a");
    deleteKey(store, "a");
    compact();
    if (restarts) store = new Store(engine);
    put(store, "b");
    compact();
    return store.sizeBytes;
  });
  assert.equal(sizes[1], sizes[0]);
});

test("a range that is being read keeps its revision through a compaction", () => {
  const store = new Store(new MemoryEngine());
  for (const key of ["a", "b"]) put(store, key);
  const cursor = store.openRange({ key: bytesOf("a"), rangeEnd: bytesOf("z") });
  assert.ok("next" in cursor);
  runAllSteps(cursor.prepare(new StepBudget()));
  const nextKey = () => cursor.next({ keysMax: 1, bytesMax: 1000 });
  assert.partialDeepStrictEqual(nextKey(), [{ modRevision: 2 }]);
  put(store, "b");
  store.apply({ type: "compact", revision: store.revision });
  store.continueCompaction(Number.POSITIVE_INFINITY);
  assert.partialDeepStrictEqual(nextKey(), [{ modRevision: 3 }]);
});

const compactAll = (store: Store): void => void store.apply({ type: "compact", revision: store.revision });

for (const hasReaders of [false, true]) {
  test(`continuous compaction frees the keys that sort last${hasReaders ? ", despite overlapping readers" : ""}`, () => {
    const store = new Store(new MemoryEngine());
    for (let at = 0; at < 100; at++) put(store, `a${at}`);
    for (let round = 0; round < 200; round++) {
      const read = { at: store.revision };
      if (hasReaders) store.holdHistory(read);
      put(store, "z");
      compactAll(store);
      store.continueCompaction(10);
      store.releaseHistory(read);
    }
    assert.ok(store.operations.compacted > 150, `${store.operations.compacted} records were deleted`);
  });
}

test("a compaction scan marks only its own revision as finished, so a restart resumes a later compaction", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (const key of ["a", "b", "c"]) put(store, key);
  compactAll(store);
  store.continueCompaction(1);
  put(store, "a");
  compactAll(store);
  assert.deepEqual(store.range({ key: bytesOf("a"), revision: 4 }), { refused: "compacted" });
  assert.equal(store.continueCompaction(10), false);
  store.commit(1);
  const opened = new Store(engine);
  assert.deepEqual([opened.finishedCompactRevision, opened.compactRevision], [4, 5]);
  assert.equal(opened.continueCompaction(10), true);
  assert.equal(opened.operations.compacted, 1);
});

function randomCommand(prng: Prng, { revision }: Store): Command {
  if (prng.pick([true, false, false])) return { type: "compact", revision: revision - prng.pick([0, 0, 1, 3]) };
  const success = Array.from({ length: prng.pick([1, 2, 6]) }, (): RequestOp => {
    const key = bytesOf(prng.pick(["a", "b", "c", "d"]));
    return prng.pick([
      { type: "put", request: { key, value: key } },
      { type: "delete-range", request: { key } },
    ]);
  });
  return { type: "txn", request: { compare: [], success, failure: [] } };
}

test("a hash taken during a compaction scan equals the hash of a fully compacted store", () => {
  for (let seed = 0; seed < 30; seed++) {
    const prng = new Prng(seed);
    const engine = new MemoryEngine();
    const eager = new Store(new MemoryEngine());
    for (let restart = 0; restart < 3; restart++) {
      const lagging = new Store(engine);
      const taken = Array.from({ length: 40 }, () => {
        const command = randomCommand(prng, eager);
        for (const store of [eager, lagging]) store.apply(command);
        lagging.continueCompaction(prng.pick([1, 1, 3]));
        return { expected: eager.hash(), deferred: lagging.deferHash() };
      });
      lagging.commit(1); // the next start finds an unfinished scan
      while (!lagging.continueCompaction(10));
      for (const { expected, deferred } of taken) assert.equal(deferred.hash, expected, `seed ${seed}`);
    }
  }
});

/** Returns a store whose keys were written twice in random order, with a pending compaction of the first versions. */
function overwrittenStore(keyCount: number) {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  const keys = new Prng(1).shuffle(Array.from({ length: keyCount }, (_, index) => `k${index}`));
  for (const key of [...keys, ...keys]) put(store, key);
  store.apply({ type: "compact", revision: store.revision });
  return { engine, store };
}

test("compaction deletes records in revision order, whatever the order of their keys", () => {
  const { engine, store } = overwrittenStore(1000);
  while (!store.continueCompaction(10)) {
    store.commit(1);
    const [oldest] = engine.range("key", {});
    assert.equal(oldest && revisionOf(oldest[0]).main, 2 + store.operations.compacted);
  }
  assert.equal(store.operations.compacted, 1000);
});

for (const [isNearlyFull, batchSize] of [
  [false, 4000],
  [true, 64],
] as const) {
  test(`compaction of a ${isNearlyFull ? "nearly full" : "large"} store queues at most ${batchSize} chunks`, () => {
    const { store } = overwrittenStore(5000);
    while (!store.continueCompaction(1, { isNearlyFull })) assert.ok(store.queuedDeletions <= batchSize);
    assert.equal(store.operations.compacted, 5000);
  });
}
