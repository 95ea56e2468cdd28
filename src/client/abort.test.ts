import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { LinkedAbort, onAbort } from "./abort.ts";

const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, "abort").length;

test("waiters share one listener, and those that remain are called in order", () => {
  const controller = new AbortController();
  const called: number[] = [];
  const stops = [0, 1, 2].map((waiter) => onAbort(controller.signal, () => called.push(waiter)));
  assert.equal(listenersOf(controller.signal), 1);
  stops[1]?.();
  controller.abort();
  assert.deepEqual(called, [0, 2]);
});

test("the listener leaves with the last waiter, and returns with the next one", () => {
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

test("a linked signal takes the reason of the first source that aborts, and lets go of the others", () => {
  const [one, other] = [new AbortController(), new AbortController()];
  const { signal } = new LinkedAbort([one.signal, undefined, other.signal]);
  other.abort("other");
  assert.deepEqual([signal.reason, listenersOf(one.signal)], ["other", 0]);
  assert.equal(new LinkedAbort([one.signal, other.signal]).signal.reason, "other");
  assert.equal(listenersOf(one.signal), 0);
});
