import assert from "node:assert/strict";
import { test } from "node:test";
import { RepeatFilter } from "./repeat-filter.ts";

test("RepeatFilter admits each of two alternating lines once per minute", () => {
  const filter = new RepeatFilter();
  const admitted = (now: number) => ["a", "b", "a", "b"].filter((line) => filter.admits(line, now));
  assert.deepEqual([admitted(0), admitted(60_000), admitted(60_001)], [["a", "b"], [], ["a", "b"]]);
});

test("RepeatFilter admits at most ten distinct lines per minute", () => {
  const filter = new RepeatFilter();
  assert.equal(Array.from({ length: 100 }, (_, at) => filter.admits(`${at}`, at)).filter(Boolean).length, 10);
});
