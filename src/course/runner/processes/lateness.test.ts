// Tests how the runner measures event loop lag and records it in the trace.
import assert from "node:assert/strict";
import { test } from "node:test";
import { StallAnnotator, watchLateness } from "./lateness.ts";

test("watchLateness distinguishes CPU starvation from time spent computing", () => {
  const delays: { starvedMs: number; computedMs: number }[] = [];
  const stop = watchLateness((lateMs, starvedMs) => delays.push({ starvedMs, computedMs: lateMs - starvedMs }));
  const start = process.cpuUsage();
  while (process.cpuUsage(start).user < 30_000);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  stop();
  assert.ok(
    delays.some(({ starvedMs, computedMs }) => starvedMs > 100 && computedMs > 29),
    JSON.stringify(delays),
  );
});

test("StallAnnotator aggregates short stalls per second, and records a long stall immediately", () => {
  const annotated: unknown[] = [];
  const stalls = new StallAnnotator(({ at, lateness }) => annotated.push({ at, ...lateness }));
  for (let at = 20; at <= 1020; at += 20) stalls.add({ at, starvedMs: 5 });
  stalls.add({ at: 1400, starvedMs: 300 });
  assert.deepEqual(annotated, [
    { at: 1000, totalMs: 250, longestMs: 5 },
    { at: 1400, totalMs: 305, longestMs: 300 },
  ]);
});
