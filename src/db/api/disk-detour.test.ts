import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskDetour } from "./disk-detour.ts";

test("a connection is served for a second before each refusal, so a client without another member proceeds", () => {
  let now = 0;
  const detour = new DiskDetour({ now: () => now });
  assert.equal(detour.refuses("a:1"), false);
  now = 1000;
  assert.deepEqual(
    ["a:1", "a:1", "a:1", "a:2"].map((client) => detour.refuses(client)),
    [true, false, false, false],
  );
});
