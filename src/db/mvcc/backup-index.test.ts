// The keys of a backup at each revision, compared with a model of the store.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../base/index.ts";
import { indexBackup } from "./backup-index.ts";
import { BoltFile } from "./bolt/reader.ts";
import { bytesOf, textOf } from "./bytes.ts";
import { decodeKeyValue } from "./key-value.ts";
import { MemoryEngine } from "./storage/memory-engine.ts";
import { Store } from "./store.ts";

const KEYS = ["\0", "a", "a\0", "aa", "a\xff", "b", "\xff"];

test("indexBackup finds the keys at every revision from the last compaction to the backup", () => {
  for (let seed = 0; seed < 10; seed++) {
    const random = new Prng(seed);
    const store = new Store(new MemoryEngine());
    const model = new Map<string, string>();
    const states = new Map([[store.revision, new Map(model)]]);
    for (let step = 0; step < 10 * seed; step++) {
      const key = random.pick(KEYS);
      if (random.chance(0.3)) {
        store.apply({ type: "delete-range", request: { key: bytesOf(key) } });
        model.delete(key);
      } else {
        const value = `${step}`.repeat(random.pick([0, 1, 3000]));
        store.apply({ type: "put", request: { key: bytesOf(key), value: bytesOf(value) } });
        model.set(key, value);
      }
      states.set(store.revision, new Map(model));
    }
    const available = { oldest: random.integer({ from: 1, to: store.revision }), newest: store.revision };
    store.apply({ type: "compact", revision: available.oldest });
    for (let revision = 1; revision < available.oldest; revision++) states.delete(revision);
    states.set(0, model);
    store.commit(1);
    const bytes = Buffer.concat([...store.backup().chunks]);

    for (let revision = 0; revision <= store.revision + 1; revision++) {
      const prefix = random.pick(["", "a", "\xff"]);
      const state = states.get(revision);
      const keys = KEYS.filter((key) => key.startsWith(prefix) && state?.has(key));
      const expected = state === undefined ? { available } : keys.map((key) => [key, state.get(key)]);
      assert.deepEqual(readPairs(bytes, prefix, revision), expected, `seed ${seed}, revision ${revision}`);
    }
  }
});

function readPairs(bytes: Buffer, prefix: string, revision: number) {
  const read = (at: number, length: number) => bytes.subarray(at, at + length);
  const index = indexBackup(new BoltFile(read), { prefix: bytesOf(prefix), revision });
  if ("available" in index) return index;
  return index.records.map(({ at, length }) => {
    const { key, value } = decodeKeyValue(read(at, length));
    return [textOf(key), textOf(value)];
  });
}
