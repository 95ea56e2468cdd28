// The limits of a transaction: keys visited, and records in its response.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import {
  type Applied,
  type Compare,
  isRefused,
  MemoryEngine,
  type RequestOp,
  Store,
  type TxnRequest,
} from "../../../src/db/mvcc/index.ts";

const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const put: RequestOp = { type: "put", request: { key: Buffer.from("new"), value: Buffer.from("v") } };
const range: RequestOp = { type: "range", request: everything };
const remove: RequestOp = { type: "delete-range", request: everything };
const compare: Compare = { ...everything, target: "version", result: "greater", operand: 0 };

function storeOf(keys: number, value = Buffer.from("v")): Store {
  const store = new Store(new MemoryEngine());
  for (let at = 0; at < keys; at++) store.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value } });
  return store;
}

const nested = (request: Partial<TxnRequest>): RequestOp => ({
  type: "txn",
  request: { compare: [], success: [], failure: [], ...request },
});

test("a transaction that visits more than visitsMax keys is rejected without changing the store", () => {
  // Each request visits 100 keys four times.
  const requests = [
    { compare: [], success: [put, range, range, nested({ success: [range, range] })], failure: [] },
    { compare: [compare, compare], success: [put, nested({ compare: [compare, compare] })], failure: [] },
    { compare: [compare], success: [remove, remove, nested({ success: [remove] })], failure: [] },
  ];
  for (const request of requests) {
    const store = storeOf(100);
    const before = store.hash();
    assert.deepEqual(store.apply({ type: "txn", request, visitsMax: 399 }).result, { refused: "txn-too-large" });
    assert.equal(store.hash(), before);
    assert.ok(!isRefused(store.apply({ type: "txn", request, visitsMax: 400 }).result));
    assert.notEqual(store.hash(), before);
  }
});

class CountingEngine extends MemoryEngine {
  reads = 0;

  override get(...of: Parameters<MemoryEngine["get"]>): ReturnType<MemoryEngine["get"]> {
    this.reads++;
    return super.get(...of);
  }
}

test("a Txn with no waiting client skips the reads for its response but makes the same changes", () => {
  const request = { compare: [], success: [range, put, range], failure: [] };
  const stores = [true, false].map((isAnswered) => {
    const engine = new CountingEngine();
    const filled = new Store(engine);
    for (let at = 0; at < 50; at++)
      filled.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.from("v") } });
    filled.commit(1);
    const store = new Store(engine);
    engine.reads = 0;
    const steps = store.applying({ type: "txn", request }, { isAnswered });
    while (steps.next().done !== true);
    return { hash: store.hash(), reads: engine.reads };
  });
  const [answered, silent] = stores;
  assert.ok(answered !== undefined && silent !== undefined);
  assert.equal(answered.hash, silent.hash);
  assert.ok(answered.reads - silent.reads >= 50, `${answered.reads} and ${silent.reads} reads`);
});

test("an oversized Txn response is truncated, but the transaction is still executed", () => {
  const store = storeOf(1, Buffer.alloc(1_400_000));
  const ranges = Array.from({ length: 100 }, () => range);
  const request = { compare: [], success: [...ranges, put], failure: [] };
  const memory = { responseBytesMax: 128 * 2 ** 20, reserveUrgently: () => true };
  const { result }: Applied = store.apply({ type: "txn", request }, { memory });
  assert.ok(!isRefused(result) && result.type === "txn" && result.isCut === true);
  assert.equal(store.liveKeys, 2);
  const steps = store.readTxn({ compare: [], success: ranges, failure: [] }, { bytesMax: memory.responseBytesMax });
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  assert.deepEqual(step.value, { refused: "answer-too-large" });
});

test("a write's response is cut when its call has no room, and a read reports what it holds", () => {
  const store = storeOf(1, Buffer.alloc(1_000_000));
  const request = { compare: [], success: Array.from({ length: 40 }, () => range), failure: [] };
  const isCut = (roomBytes: number) => {
    const memory = { responseBytesMax: 2 ** 30, reserveUrgently: (bytes: number) => bytes <= roomBytes };
    return "isCut" in store.apply({ type: "txn", request }, { memory }).result;
  };
  assert.deepEqual([isCut(39_000_000), isCut(41_000_000)], [true, false]);
  const meter = { bytes: 0 };
  assert.ok(!isRefused(runAllSteps(store.readTxn(request, { meter }))));
  assert.equal(Math.round(meter.bytes / 1_000_000), 40);
});
