import assert from "node:assert/strict";
import { test } from "node:test";
import { countWhile, partitionPoint } from "./binary-search.ts";

test("partitionPoint finds every partition point without reading out of bounds", () => {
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

test("countWhile counts all duplicates of the boundary value", () => {
  const counts = [0, 1, 2, 3, 7].map((limit) => countWhile([1, 3, 3, 7], (time) => time <= limit));
  assert.deepEqual(counts, [0, 1, 1, 3, 4]);
});
