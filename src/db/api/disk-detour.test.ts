import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskDetour } from "./disk-detour.ts";

test("slow-disk failover serves a connection for a second before each rejection, so clients make progress", () => {
  let now = 0;
  const detour = new DiskDetour({ now: () => now });
  assert.equal(detour.refuses("a:1"), false);
  now = 1000;
  assert.deepEqual(
    ["a:1", "a:1", "a:1", "a:2"].map((client) => detour.refuses(client)),
    [true, false, false, false],
  );
});
