import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../base/index.ts";
import { HistoryTable, hashOf } from "./history-table.ts";

function collidingKeys(seed: number): readonly [string, string] {
  const prng = new Prng("collision");
  const keysByHash = new Map<number, string>();
  for (;;) {
    const key = `${prng.uint32()}/${keysByHash.size}`;
    const earlier = keysByHash.get(hashOf(key, seed));
    if (earlier !== undefined) return [earlier, key];
    keysByHash.set(hashOf(key, seed), key);
  }
}

test("keys with the same hash have separate histories, and do not collide with another seed", () => {
  const keys = collidingKeys(1);
  const table = new HistoryTable(1);
  for (const key of [...keys, ...keys]) assert.equal(table.historyOf(key).key, key);
  assert.equal(table.size, 2);
  assert.notEqual(hashOf(keys[0], 2), hashOf(keys[1], 2));
});

test("a history table finds every key after it has grown into resizable buffers", () => {
  const table = new HistoryTable(1);
  const histories = Array.from({ length: 60_000 }, (_, at) => table.historyOf(`key-${at}`));
  assert.ok(histories.every((history) => table.historyOf(history.key) === history));
  assert.equal(table.takeGroups().flat().length, histories.length);
});
