import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { collectBuffers } from "./collect-buffers.ts";

const MIB = 1024 * 1024;

test("old buffers are collected when new ones have grown by the given amount", { timeout: 60_000 }, async () => {
  collectBuffers(4 * MIB);
  const garbage = new WeakRef(new ArrayBuffer(MIB)); // only a full collection clears a WeakRef
  await delay(0);
  const kept = new ArrayBuffer(8 * MIB);
  for (let checks = 0; checks < 20 && garbage.deref() !== undefined; checks++) await delay(20);
  assert.equal(garbage.deref(), undefined);
  assert.equal(kept.byteLength, 8 * MIB);
});
