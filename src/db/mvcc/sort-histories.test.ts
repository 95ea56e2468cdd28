import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, runAllSteps } from "../../base/index.ts";
import { GROUP_KEYS } from "./history-table.ts";
import { KeyHistory } from "./key-history.ts";
import { sortingHistories } from "./sort-histories.ts";

/** Checks the order of the result, and returns the length of its longest run. */
function sortKeys(keys: readonly string[], groupKeys: number): number {
  const histories = keys.map((key) => new KeyHistory(key));
  const groups = [...Map.groupBy(histories, (_, at) => Math.floor(at / groupKeys)).values()];
  const runs = [...runAllSteps(sortingHistories(groups, new Prng("sample")))];
  const sortedKeys = runs.flat().map(({ key }) => key);
  assert.deepEqual(sortedKeys, keys.toSorted());
  return Math.max(...runs.map(({ length }) => length));
}

test("histories are sorted in byte order, even if their abbreviated keys are equal or a bucket is very large", () => {
  const prng = new Prng("keys");
  const randomKey = (length: number) => Array.from({ length }, () => prng.pick(["\0", "a", "\xff"])).join("");
  const keys = [...new Set(Array.from({ length: 20_000 }, (_, at) => randomKey(at % 20)))];
  assert.ok(sortKeys(keys, 10) < 1000);
  assert.ok(sortKeys(keys, keys.length) > 2 ** 13);
  assert.equal(sortKeys([], 1), 0);
});

test("sorted runs stay short if the keys repeat a pattern that is as long as a group", () => {
  const keys = Array.from({ length: 60 * GROUP_KEYS }, (_, at) => `tenant-${at % GROUP_KEYS}/${at}`);
  assert.ok(sortKeys(keys, GROUP_KEYS) < 16 * GROUP_KEYS);
});
