import assert from "node:assert/strict";
import { test } from "node:test";
import { canCopyWait } from "./view-copies.ts";

const MIB = 1024 * 1024;

test("a copy waits only while it would take the space of a backup file, and can safely start later", () => {
  const waits = (growth: number, available: number) => canCopyWait(1000 * MIB, growth * MIB, available * MIB);
  assert.equal(waits(130, 2100), false, "two copies fit");
  assert.equal(waits(130, 1800), true);
  assert.equal(waits(130, 1250), false, "the copy will soon not fit");
  assert.equal(waits(1400, 1800), false, "the view will soon be aborted");
});
