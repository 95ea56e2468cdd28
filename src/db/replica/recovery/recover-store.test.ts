import assert from "node:assert/strict";
import { test } from "node:test";
import { AssertionError, runAllSteps } from "../../../base/index.ts";
import { type Engine, MemoryEngine, Store } from "../../mvcc/index.ts";
import type { ReplicaStorage } from "../options.ts";
import { recoveringStore } from "./recover-store.ts";

/** A store with five committed rows of "key", and two that were written ahead of a commit. */
function intactEngine(): MemoryEngine {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (let count = 1; count <= 7; count++) {
    store.apply({ type: "put", request: { key: Buffer.from(`k${count}`), value: Buffer.from("v") } });
    if (count === 5) store.commit(0);
  }
  assert.ok(store.commitAhead(2));
  return engine;
}

function recover(engine: Engine): void {
  const engines = { list: () => [], open: () => engine, remove: () => undefined };
  const recovered = { entries: [] } as unknown as ReplicaStorage["recovered"];
  runAllSteps(recoveringStore({ recovered, engines, firstMembers: [] }));
}

for (const cause of [
  new TypeError("x is not a function"),
  new AssertionError("an invariant holds"),
  new RangeError("Array buffer allocation failed"),
  Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" }),
]) {
  test(`store recovery does not treat ${cause} as corruption, even if it recurs`, (t) => {
    for (const options of [{ times: 1 }, {}]) {
      const engine = intactEngine();
      const fail = (): never => {
        throw cause;
      };
      t.mock.method(engine, "view", fail, options);
      assert.throws(() => recover(engine), { name: "StorageError", message: /no damage was found/, cause });
    }
  });
}

test("store recovery reports any flipped bit in a committed row as corruption, and changes nothing", () => {
  const sound = intactEngine();
  const rows = [
    ...[...sound.range("meta", {})].map((row) => ["meta", row] as const),
    ...[...sound.range("key", {})].slice(0, 5).map((row) => ["key", row] as const),
  ];
  for (const [table, [key, value]] of rows) {
    // Don't corrupt the key of the checksum row, because there would be no checksum to compare with.
    const from = Buffer.from(key).toString() === "checksum" ? key.length : 0;
    for (let bit = 8 * from; bit < 8 * (key.length + value.length); bit++) {
      const row = Buffer.concat([key, value]);
      row.writeUInt8(row.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
      const engine = intactEngine();
      engine.commit([
        { table, key, value: undefined },
        { table, key: row.subarray(0, key.length), value: row.subarray(key.length) },
      ]);
      const { commits } = engine;
      assert.throws(() => recover(engine), { name: "CorruptionError" }, `bit ${bit} of a row of ${table}`);
      assert.equal(engine.commits, commits);
    }
  }
});
