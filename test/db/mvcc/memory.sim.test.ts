import assert from "node:assert/strict";
import test from "node:test";
import { bytesOf } from "../../../src/db/mvcc/bytes.ts";
import { type Engine, MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { heapBytes } from "../../support/heap.ts";

const KEYS = 20_000;

/** Returns an engine that discards its rows, because a real engine keeps them on disk rather than on the heap. */
function emptyEngine(): Engine {
  const engine = new MemoryEngine();
  return Object.assign(engine, { commit: () => undefined });
}

function filled(write: (store: Store, key: number) => void, keys = KEYS): Store {
  const store = new Store(emptyEngine());
  for (let key = 0; key < keys; key++) {
    write(store, key);
    if (key % 1000 === 0) store.commit(0);
  }
  store.commit(0);
  return store;
}

function put(store: Store, key: number, lease = 0n): void {
  store.apply({ type: "put", request: { key: bytesOf(`/registry/pods/${key}`), value: bytesOf("value"), lease } });
}

const cases: Readonly<Record<string, (store: Store, key: number) => void>> = {
  "keys with one version": (store, key) => put(store, key),
  "keys with four versions": (store, key) => {
    for (let version = 0; version < 4; version++) put(store, key);
  },
  "deleted keys": (store, key) => {
    put(store, key);
    store.apply({ type: "delete-range", request: { key: bytesOf(`/registry/pods/${key}`) } });
  },
  "leases with a key": (store, key) => {
    store.apply({ type: "lease-grant", id: BigInt(key + 1), ttlSeconds: 60 });
    put(store, key, BigInt(key + 1));
  },
  "keys with a TTL": (store, key) => {
    const request = { key: bytesOf(`/sessions/${key}`), value: bytesOf(""), lease: BigInt(key + 1), ttlSeconds: 60 };
    store.apply({ type: "put", request, timeMs: 1e10 + key });
  },
  "keys inserted in random order": (store, key) => put(store, (key * 2654435761) % 1_000_003),
  "long keys that are put again with a lease": (store, key) => {
    if (key === 0) store.apply({ type: "lease-grant", id: 1n, ttlSeconds: 60 });
    for (const lease of [0n, 1n])
      store.apply({ type: "put", request: { key: bytesOf(`${key}`.padEnd(300)), value: bytesOf("value"), lease } });
  },
};

for (const [name, write] of Object.entries(cases)) {
  test(`Store.memoryBytes approximates the actual heap usage: ${name}`, () => {
    filled(write, 100); // warm up, to exclude one-time allocations
    const before = heapBytes();
    const store = filled(write);
    const taken = heapBytes() - before;
    const share = taken / store.memoryBytes;
    assert(share > 0.5 && share < 1.1, `${taken} bytes of the heap, estimated as ${store.memoryBytes}`);
  });
}
