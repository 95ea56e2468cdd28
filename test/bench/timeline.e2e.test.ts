import assert from "node:assert/strict";
import { test } from "node:test";
import { TIMELINES, timelineOf } from "../../bench/peer/timeline.ts";

test("the timeline of a put goes from the client through all members and back", async () => {
  const row = TIMELINES.get("put");
  assert.ok(row !== undefined);
  const lines = (await timelineOf(row, 1)).split("\n");
  const placeOf = (words: RegExp): number => lines.findIndex((line) => words.test(line));
  const steps = [
    /leader +│ reads from the client/,
    /leader +│ writes to the follower/,
    /follower m\d +│ begins to write the log/,
    /client +│ has its answer/,
  ].map(placeOf);
  assert.ok(Math.min(...steps) > 0, lines.join("\n"));
  assert.deepEqual(
    steps,
    steps.toSorted((a, b) => a - b),
  );
});
