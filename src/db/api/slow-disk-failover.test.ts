import assert from "node:assert/strict";
import { test } from "node:test";
import { SlowDiskFailover } from "./slow-disk-failover.ts";

test("slow-disk failover serves a connection for a second before each rejection, so clients make progress", () => {
  let now = 0;
  const failover = new SlowDiskFailover({ now: () => now });
  assert.equal(failover.shouldReject("a:1"), false);
  now = 1000;
  assert.deepEqual(
    ["a:1", "a:1", "a:1", "a:2"].map((client) => failover.shouldReject(client)),
    [true, false, false, false],
  );
});
