import assert from "node:assert/strict";
import { test } from "node:test";
import { UnansweredCalls } from "./unanswered-calls.ts";

/** Returns the result of `add` for each call. An event that is a number is the time of a response. */
function verdicts(...events: readonly (number | readonly [sentMs: number, endedMs: number])[]): boolean[] {
  const calls = new UnansweredCalls();
  return events.flatMap((event) => {
    if (typeof event !== "number") return [calls.add({ sentMs: event[0], endedMs: event[1] })];
    calls.answered(event);
    return [];
  });
}

test("UnansweredCalls sums the wait times of consecutive calls, excluding the gaps between them", () => {
  assert.deepEqual(verdicts([0, 200], [5000, 5200], [9000, 9100]), [false, false, true]);
});

test("UnansweredCalls counts the wait time of concurrent calls once", () => {
  assert.deepEqual(verdicts([0, 200], [0, 200], [0, 200], [200, 400], [200, 400]), Array(5).fill(false));
});

test("UnansweredCalls does not trigger on a single slow batch of calls", () => {
  assert.deepEqual(verdicts([0, 3000], [10, 3000], [3000, 3001]), [false, false, true]);
});

test("UnansweredCalls counts only the time since the last response", () => {
  assert.deepEqual(verdicts([0, 400], 900, [400, 1000], [1000, 1300]), [false, false, false]);
});
