import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../base/index.ts";
import { bytesOf } from "./bytes.ts";
import { MemoryEngine } from "./storage/memory-engine.ts";
import { Store } from "./store.ts";

const KEYS = 10_000;
const ROWS_A_STEP_MAX = 1500;

test("HashKV runs in steps, and is unaffected by concurrent writes and compaction", () => {
  const store = new Store(new MemoryEngine());
  const put = (key: string): void =>
    void store.apply({ type: "put", request: { key: bytesOf(key), value: new Uint8Array(9) } });
  for (let count = 0; count < KEYS; count++) put(`key${count % 7000}`);
  store.apply({ type: "compact", revision: 5000 });
  const expected = runAllSteps(store.hashKv(0));
  const { revision } = store;
  const steps = store.hashKv(0);
  let [taken, step] = [0, steps.next()];
  for (; step.done !== true; step = steps.next()) {
    put(`key${taken++}`);
    if (taken === 2) store.apply({ type: "compact", revision });
    store.continueCompaction(KEYS);
  }
  assert.deepEqual(step.value, expected);
  assert.ok(taken >= KEYS / ROWS_A_STEP_MAX, `${taken} steps`);
  assert.ok(store.continueCompaction(KEYS), "then compaction goes on");
  assert.deepEqual(runAllSteps(store.hashKv(6000)), { refused: "compacted" });
});

test("HashKV of deleted keys does not depend on compaction progress", () => {
  const store = new Store(new MemoryEngine());
  for (const key of ["a", "b", "a"]) store.apply({ type: "put", request: { key: bytesOf(key), value: bytesOf("x") } });
  store.apply({ type: "delete-range", request: { key: bytesOf("b") } });
  store.apply({ type: "compact", revision: store.revision });
  store.apply({ type: "delete-range", request: { key: bytesOf("a") } });
  const before = runAllSteps(store.hashKv(0));
  while (!store.continueCompaction(1));
  assert.deepEqual(runAllSteps(store.hashKv(0)), before);
});
