// The permission check and the store parse a transaction's ranges independently. This test checks that the store
// touches only the keys that `accessesOf` reports.
import "../../support/seeded-properties.ts";
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Access, accessesOf } from "../../../src/db/auth/index.ts";
import { MemoryEngine, Store, spanOf } from "../../../src/db/mvcc/index.ts";
import { KEYS, txnRequest } from "./arbitraries.ts";

/** Sorts before every key and range that a request can name. */
const ELSEWHERE = Buffer.from("A");

type Put = { readonly key: Uint8Array; readonly value: Uint8Array };

function storeOf(puts: readonly Put[]): Store {
  const store = new Store(new MemoryEngine());
  for (const id of [1n, 2n, 3n]) store.apply({ type: "lease-grant", id, ttlSeconds: 60 });
  for (const request of puts) store.apply({ type: "put", request });
  return store;
}

function covers(accesses: readonly Access[], mode: Access["mode"], key: Uint8Array): boolean {
  const text = Buffer.from(key).toString("latin1");
  return accesses.some((access) => {
    if (access.mode !== mode || !("keys" in access)) return false;
    const { from, end } = spanOf(access.keys);
    return from <= text && text < end;
  });
}

test("a transaction changes only keys that were checked for writing, and reveals only those checked for reading", async () => {
  const put = fc.record({
    key: fc.constantFrom(...KEYS),
    value: fc.constantFrom("1", "2").map((text) => Buffer.from(text)),
  });
  let changes = 0;
  const property = fc.property(fc.array(put, { maxLength: 30, size: "max" }), txnRequest, (puts, request) => {
    const command = { type: "txn", request } as const;
    const accesses = [...accessesOf(command)];
    // The twin store has the same revisions, but omits inaccessible keys and has different values for write-only keys.
    const disguised = ({ key, value }: Put): Put =>
      covers(accesses, "read", key)
        ? { key, value }
        : { key: covers(accesses, "write", key) ? key : ELSEWHERE, value: Buffer.from("hidden") };
    const [store, twin] = [storeOf(puts), storeOf(puts.map(disguised))];
    const { result, events } = store.apply(command);
    assert.deepEqual(twin.apply(command).result, result);
    for (const { kv } of events) assert.ok(covers(accesses, "write", kv.key));
    changes += events.length;
  });
  await fc.assert(property, { numRuns: 1000 });
  assert.ok(changes > 300, `only ${changes} changes`);
});
