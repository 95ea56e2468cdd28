import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Clock } from "../../base/index.ts";
import { drainWithTimeout } from "./drain-timeout.ts";
import type { CompactionWait } from "./service.ts";

/** Returns the whole seconds after which a client that reads nothing is aborted, or undefined if it isn't in 50 s. */
async function secondsUntilAbort(waitAt: (seconds: number) => CompactionWait): Promise<number | undefined> {
  const timer = { cancel: () => undefined };
  let interval = { ms: 1000, act: (): void => undefined };
  const every: Clock["every"] = (ms, act) => {
    interval = { ms, act };
    return timer;
  };
  const clock: Clock = { now: () => 0, wallMs: () => 0, nextTurn: () => undefined, after: () => timer, every };
  let seconds = 0;
  let isAborted = false;
  const reader = { compactionWait: () => waitAt(seconds), backlogBytes: async () => 1 };
  drainWithTimeout({ writable: false, drain: () => new Promise(() => undefined) }, clock, reader).catch(() => {
    isAborted = true;
  });
  for (; seconds < 50; seconds += interval.ms / 1000) {
    interval.act();
    await nextTurn();
    if (isAborted) return Math.floor(seconds);
  }
  return undefined;
}

test("the stall timeout depends on the urgency of the waiting compaction", async () => {
  assert.equal(await secondsUntilAbort(() => "none"), undefined);
  assert.equal(await secondsUntilAbort(() => "background"), 30);
  assert.equal(await secondsUntilAbort(() => "urgent"), 3);
  assert.equal(await secondsUntilAbort(() => "disk-threatened"), 0);
  assert.equal(await secondsUntilAbort((seconds) => (seconds < 10 ? "background" : "urgent")), 10);
});
