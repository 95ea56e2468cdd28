import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreBacklog } from "./store-backlog.ts";

const MIB = 1024 * 1024;

test("store backpressure on WAL appends is lifted while commits are suspended, and returns when they resume", () => {
  const backlog = new StoreBacklog({ freeBytes: () => 50 * MIB });
  assert.equal(backlog.holdsAppends(MIB, 1, 0), false);
  assert.equal(backlog.holdsAppends(10 * MIB, 1, 1000), true);
  assert.equal(backlog.holdsAppends(10 * MIB, 1, 1300), false);
  assert.equal(backlog.holdsAppends(20 * MIB, 1, 9000), false);
  assert.equal(backlog.holdsAppends(16 * MIB, 2, 9100), true);
});
