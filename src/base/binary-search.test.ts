import assert from "node:assert/strict";
import { test } from "node:test";
import { countWhile, partitionPoint } from "./binary-search.ts";

test("every partition point of every length is found, and no index beyond the list is read", () => {
  for (let length = 0; length < 40; length++) {
    for (let point = 0; point <= length; point++) {
      const found = partitionPoint(length, (index) => {
        assert.ok(index >= 0 && index < length);
        return index < point;
      });
      assert.equal(found, point);
    }
  }
});

test("equal items are counted together", () => {
  const counts = [0, 1, 2, 3, 7].map((limit) => countWhile([1, 3, 3, 7], (time) => time <= limit));
  assert.deepEqual(counts, [0, 1, 1, 3, 4]);
});
