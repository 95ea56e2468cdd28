// Measures the heap usage of a reopened store. This test has its own file, and so its own process, because garbage
// collection of another test's stores would distort the measurement.
import assert from "node:assert/strict";
import test from "node:test";
import { bytesOf } from "../../../src/db/mvcc/bytes.ts";
import { type Engine, MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { heapBytes } from "../../support/heap.ts";

const KEYS = 20_000;

function filled(engine: Engine): Store {
  const store = new Store(engine);
  for (let key = 0; key < KEYS; key++) {
    store.apply({
      type: "put",
      request: { key: bytesOf(`/registry/pods/${key}`), value: bytesOf("value"), lease: 0n },
    });
    if (key % 1000 === 0) store.commit(1);
  }
  store.commit(1);
  return store;
}

test("a store takes about as much heap after a restart as before", () => {
  const engine = new MemoryEngine();
  const stored = filled(engine);
  const start = heapBytes();
  // This engine discards its rows, because a real engine keeps them on disk rather than on the heap.
  const written = filled(Object.assign(new MemoryEngine(), { commit: () => undefined }));
  const between = heapBytes();
  const opened = new Store(engine);
  const [writtenBytes, openedBytes] = [between - start, heapBytes() - between];
  // Compiled code and the fill of the tree's leaves differ a little. Two boxed numbers per key would add a fifth.
  assert(openedBytes <= 1.1 * writtenBytes, `${openedBytes} bytes, against ${writtenBytes}`);
  assert.deepEqual([stored.liveKeys, written.liveKeys, opened.liveKeys], [KEYS, KEYS, KEYS]);
});
