// Tests transactions that put and delete the same key. A valid transaction must always execute, and an invalid
// transaction must not corrupt the store.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  checkTxn,
  isRefused,
  MemoryEngine,
  type RequestOp,
  Store,
  type TxnRequest,
} from "../../../src/db/mvcc/index.ts";
import { ModelStore } from "../../../src/lab/simulator/model/store-model.ts";
import { conflictIn } from "../../../src/lab/simulator/model/txn-conflicts.ts";
import { command, overlappingTxn } from "./arbitraries.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261228);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/overlapping-writes.test.ts`;

const DUPLICATE = { refused: "duplicate-key" };
const key = Buffer.from("b");
const put = { type: "put", request: { key, value: Buffer.from("v") } } as const;
const keeping = { type: "put", request: { ...put.request, ignoreLease: true } } as const;
const deletion = { type: "delete-range", request: { key: Buffer.from("a"), rangeEnd: Buffer.of(0) } } as const;
const txn = (...success: RequestOp[]): TxnRequest => ({ compare: [], success, failure: [] });

/** A nested transaction that takes its failure branch if the key exists. */
function ifMissing(success: RequestOp, failure: RequestOp): RequestOp {
  const compare = [{ key, target: "version", result: "equal", operand: 0 }] as const;
  return { type: "txn", request: { compare, success: [success], failure: [failure] } };
}

test("checkTxn rejects an ignoreLease put after a deletion of its key in any branch, but not before it", () => {
  assert.deepEqual(checkTxn(txn(deletion, ifMissing(put, keeping))), DUPLICATE);
  assert.deepEqual(checkTxn(txn(ifMissing(deletion, deletion), ifMissing(keeping, put))), DUPLICATE);
  assert.equal(checkTxn(txn(ifMissing(put, keeping), deletion)), undefined);
  assert.equal(checkTxn(txn(ifMissing(deletion, keeping))), undefined);
});

test("the store applies an invalid Txn entry if the branches that are taken do not conflict", () => {
  const store = new Store(new MemoryEngine());
  const entry = { type: "txn", request: txn(deletion, ifMissing(put, keeping)) } as const;
  assert.equal(store.apply(entry).events.length, 1);
  assert.deepEqual(store.apply(entry), { result: DUPLICATE, events: [] });
  assert.equal(store.apply({ type: "txn", request: txn(deletion, put, keeping) }).events.length, 3);
});

test(`a valid overlapping Txn always executes, and an invalid one executes fully or not at all (${replay})`, async () => {
  let unexecutable = 0;
  const property = fc.property(fc.array(command, { maxLength: 2 }), overlappingTxn, (before, request) => {
    const [store, model] = [new Store(new MemoryEngine()), new ModelStore()];
    for (const each of [put, ...before]) for (const target of [store, model]) target.apply(each);
    const conflict = conflictIn(request);
    if (conflict !== "tolerated") assert.deepEqual(checkTxn(request), conflict === "none" ? undefined : DUPLICATE);
    const hash = store.hash();
    const { result } = store.apply({ type: "txn", request });
    assert.deepEqual(result, model.apply({ type: "txn", request }).result);
    if (!isRefused(result)) return;
    assert.equal(store.hash(), hash);
    if (result.refused !== "duplicate-key") return;
    assert.deepEqual(checkTxn(request), DUPLICATE);
    unexecutable++;
  });
  await fc.assert(property, { seed, numRuns: 500 });
  assert.ok(unexecutable > 10, `only ${unexecutable} transactions could not be executed`);
});
