import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { LinkedAbort, onAbort } from "./abort.ts";

const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, "abort").length;

test("onAbort callbacks share one listener, and the remaining callbacks run in order", () => {
  const controller = new AbortController();
  const called: number[] = [];
  const stops = [0, 1, 2].map((waiter) => onAbort(controller.signal, () => called.push(waiter)));
  assert.equal(listenersOf(controller.signal), 1);
  stops[1]?.();
  controller.abort();
  assert.deepEqual(called, [0, 2]);
});

test("onAbort removes its listener with the last callback, and adds it again for a new callback", () => {
  const controller = new AbortController();
  const stop = onAbort(controller.signal, () => assert.fail("it was removed"));
  stop();
  assert.equal(listenersOf(controller.signal), 0);
  let calls = 0;
  onAbort(controller.signal, () => calls++);
  stop(); // a second call must not remove the other callback
  controller.abort();
  assert.equal(calls, 1);
});

test("LinkedAbort takes the reason of the first aborted source, and unsubscribes from the others", () => {
  const [one, other] = [new AbortController(), new AbortController()];
  const { signal } = new LinkedAbort([one.signal, undefined, other.signal]);
  other.abort("other");
  assert.deepEqual([signal.reason, listenersOf(one.signal)], ["other", 0]);
  assert.equal(new LinkedAbort([one.signal, other.signal]).signal.reason, "other");
  assert.equal(listenersOf(one.signal), 0);
});
