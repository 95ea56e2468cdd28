import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { collectBuffers, collectingClock } from "./collect-buffers.ts";

const MIB = 1024 * 1024;

test("young buffers are freed while work is scheduled, long before V8 would collect them", async () => {
  setFlagsFromString("--no-concurrent-array-buffer-sweeping");
  collectBuffers(Number.POSITIVE_INFINITY);
  const externalBytes = () => getHeapStatistics().external_memory;
  const bytesAtStart = externalBytes();
  let peakBytes = 0;
  for (let round = 0; round < 48; round++) {
    assert.equal(new ArrayBuffer(MIB).byteLength, MIB);
    await delay(2);
    await new Promise<void>((resolve) => collectingClock.nextTurn(resolve));
    peakBytes = Math.max(peakBytes, externalBytes() - bytesAtStart);
  }
  assert.ok(peakBytes < 20 * MIB, `${peakBytes} bytes`);
});

test("old buffers are collected when new ones have grown by the given amount", { timeout: 60_000 }, async () => {
  collectBuffers(4 * MIB);
  const garbage = new WeakRef(new ArrayBuffer(MIB)); // only a full collection clears a WeakRef
  await delay(0);
  const kept = new ArrayBuffer(8 * MIB);
  for (let checks = 0; checks < 20 && garbage.deref() !== undefined; checks++) await delay(20);
  assert.equal(garbage.deref(), undefined);
  assert.equal(kept.byteLength, 8 * MIB);
});
