// Runs the conformance suite on MemoryEngine, and uses its simulated crashes to test which commits survive.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { describeEngine } from "./engine-conformance.ts";

describeEngine("memory engine", () => {
  const engine = new MemoryEngine();
  return { engine, flush: () => engine.flush(), crash: () => engine.crash() };
});

test("after a crash, a store recovers the last flushed commit or a later commit, with its applied index", () => {
  for (const survivors of [0, 1, 2]) {
    const engine = new MemoryEngine();
    const store = new Store(engine);
    for (let index = 1; index <= 3; index++) {
      store.apply({ type: "put", request: { key: Buffer.from("k"), value: Buffer.from(String(index)) } });
      store.commit(index);
      if (index === 1) engine.flush();
    }
    assert.equal(store.durableAppliedIndex, 1);
    const found = new Store(engine.crash({ survivors }));
    assert.deepEqual([found.appliedIndex, found.revision], [1 + survivors, 2 + survivors]);
  }
});

test("a crash discards writes that the store applied but did not commit", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  store.apply({ type: "put", request: { key: Buffer.from("k"), value: Buffer.from("v") } });
  engine.flush();
  assert.equal(new Store(engine.crash()).revision, 1);
});
