import assert from "node:assert/strict";
import { test } from "node:test";
import { Heap } from "./heap.ts";
import { Prng } from "./prng.ts";

test("Heap pops items in sorted order", () => {
  const prng = new Prng(1);
  const heap = new Heap<{ readonly at: number }>((one, other) => one.at < other.at);
  const sorted: number[] = [];
  for (let step = 0; step < 2000 || sorted.length > 0; step++) {
    if (step < 2000 && prng.integer({ from: 0, to: 2 }) > 0) {
      const at = prng.integer({ from: 0, to: 100 });
      heap.push({ at });
      sorted.push(at);
      sorted.sort((one, other) => one - other);
    } else {
      assert.equal(heap.pop()?.at, sorted.shift());
    }
    assert.deepEqual([heap.size, heap.first?.at], [sorted.length, sorted[0]]);
  }
});
