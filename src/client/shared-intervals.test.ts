import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import * as clock from "./real-time.ts";
import { SharedIntervals } from "./shared-intervals.ts";

/** Mocks the client's intervals for the rest of the test. */
function mockIntervals(t: TestContext) {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const mocks = { setInterval: t.mock.fn(setInterval), clearInterval: t.mock.fn(clearInterval) };
  const replacement = clock.useClock({ ...clock, ...mocks });
  t.after(() => replacement[Symbol.dispose]());
  return { running: () => mocks.setInterval.mock.callCount() - mocks.clearInterval.mock.callCount() };
}

test("SharedIntervals runs each callback at its own interval until it is stopped", (t) => {
  mockIntervals(t);
  const intervals = new SharedIntervals();
  const calls: string[] = [];
  const stopFirst = intervals.add(() => calls.push("first"), 10);
  intervals.add(() => calls.push("second"), 10);
  intervals.add(() => calls.push("slow"), 15);
  t.mock.timers.tick(10);
  stopFirst();
  t.mock.timers.tick(10);
  assert.deepEqual(calls, ["first", "second", "slow", "second"]);
});

test("SharedIntervals uses one timer per 256 callbacks, and clears it after the last callback stops", (t) => {
  const { running } = mockIntervals(t);
  const intervals = new SharedIntervals();
  let calls = 0;
  const add = () => intervals.add(() => calls++, 10);
  const stops = Array.from({ length: 1000 }, add);
  t.mock.timers.tick(10);
  assert.deepEqual([running(), calls], [4, 1000]);
  for (const stop of [...stops, ...stops]) stop();
  assert.equal(running(), 0);
  add();
  t.mock.timers.tick(10);
  assert.deepEqual([running(), calls], [1, 1001]);
});
