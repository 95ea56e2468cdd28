import assert from "node:assert/strict";
import test from "node:test";
import { copyIfShared, Slab } from "./slab.ts";

test("Slab allocates zero-filled arrays that never overlap", () => {
  const slab = new Slab();
  const arrays = Array.from({ length: 2000 }, (_, at) => {
    const bytes = slab.allocate((at * 37) % 5000);
    assert.ok(bytes.every((byte) => byte === 0));
    return bytes.fill(1 + (at % 255));
  });
  for (const [at, bytes] of arrays.entries()) {
    assert.deepEqual(bytes, new Uint8Array((at * 37) % 5000).fill(1 + (at % 255)));
  }
});

test("unshared returns a copy that does not retain the slab's block", () => {
  const bytes = new Slab().allocate(3).fill(7);
  assert.deepEqual(copyIfShared(bytes), bytes);
  assert.equal(copyIfShared(bytes).buffer.byteLength, 3);
});
