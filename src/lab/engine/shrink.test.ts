// Tests fault shrinking with fake runs whose outcome depends only on the set of faults.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameFailure, shrinkFaults } from "./shrink.ts";

/** Shrinks a run with six faults, and returns the remaining fault numbers. `messageFor` gives each run's error. */
async function shrunk(messageFor: (numbers: readonly number[]) => string | undefined): Promise<number[]> {
  const run = async (skipped: ReadonlySet<number>) => {
    const numbers = [0, 1, 2, 3, 4, 5].filter((number) => !skipped.has(number));
    const message = messageFor(numbers);
    return {
      failure: message === undefined ? undefined : { error: new Error(message) },
      faults: numbers.map((number) => ({ number, kind: "pause" as const, target: "w1", ms: 1, atMs: number })),
      faultsScheduled: 6,
    };
  };
  return (await shrinkFaults(await run(new Set()), run)).faults.map(({ number }) => number);
}

const has = (numbers: readonly number[], ...needed: number[]): boolean => needed.every((one) => numbers.includes(one));

test("shrinkFaults keeps only the faults needed to reproduce the error", async () => {
  assert.deepEqual(await shrunk(() => "always"), []);
  assert.deepEqual(await shrunk((numbers) => (has(numbers, 1, 3, 4) ? "three" : undefined)), [1, 3, 4]);
});

test("shrinkFaults finds a single failing fault even if all intermediate subsets pass", async () => {
  assert.deepEqual(
    await shrunk((numbers) => (numbers.length === 6 || numbers.join() === "2" ? "same" : undefined)),
    [2],
  );
});

test("shrinkFaults requires the same error message, ignoring numbers", async () => {
  const messageFor = (numbers: readonly number[]): string =>
    has(numbers, 2, 5) ? `invoice ${numbers.length} was issued twice` : "no progress";
  assert.deepEqual(await shrunk(messageFor), [2, 5]);
});

test("isSameFailure distinguishes identical assertions at different source locations", () => {
  const failureOf = (check: () => void) => {
    try {
      check();
      return { failure: undefined };
    } catch (error) {
      return { failure: { error } };
    }
  };
  const here = (list: string[]) => failureOf(() => assert.deepEqual(list, []));
  const there = (list: string[]) => failureOf(() => assert.deepEqual(list, []));
  assert.equal(isSameFailure(here(["a"]), here(["b", "c"])), true);
  assert.equal(isSameFailure(here(["a"]), there(["a"])), false);
  assert.equal(isSameFailure(here(["a"]), here([])), false);
});
