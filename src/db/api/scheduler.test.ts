import assert from "node:assert/strict";
import test from "node:test";
import type { Steps } from "../../base/index.ts";
import { systemClock } from "../adapters/index.ts";
import { Scheduler } from "./scheduler.ts";

/** A single step that exceeds the scheduler's time budget for one event loop iteration. */
// biome-ignore lint/correctness/useYield: it is done in one step
function* longStep(name: string): Steps<string> {
  for (const from = performance.now(); performance.now() - from < 11;);
  return name;
}

test("the scheduler spreads a burst of requests over several event loop iterations", async () => {
  const scheduler = new Scheduler(systemClock);
  const answers = ["a", "b", "c"].map((name) => scheduler.runTimeSliced(longStep(name)));
  assert.deepEqual(
    answers.map((answer) => answer instanceof Promise),
    [false, true, true],
  );
  assert.deepEqual(await Promise.all(answers), ["a", "b", "c"]);
  await new Promise(setImmediate);
  assert.equal(scheduler.runTimeSliced(longStep("d")), "d", "the next iteration has a new time budget");
});

test("the scheduler yields to the event loop even if the clock does not advance", async () => {
  const scheduler = new Scheduler({ ...systemClock, now: () => 0 });
  let hasCome = false;
  function* waiting(): Steps<boolean> {
    for (let step = 0; step < 100_000 && !hasCome; step++) yield;
    return hasCome;
  }
  const result = scheduler.runTimeSliced(waiting());
  await scheduler.nextTurn();
  hasCome = true;
  assert.equal(await result, true);
});
