import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { systemClock } from "../../adapters/index.ts";
import { FirstCatchUp } from "./first-catch-up.ts";

test("the first catch-up is recorded after the store is durable, and completes after it is recorded", async () => {
  const catchUp = new FirstCatchUp(systemClock, { electionTimeoutMs: 60_000 });
  const durable = Promise.withResolvers<void>();
  const doneWhenRecorded: boolean[] = [];
  const member = { linearize: () => Promise.resolve(), persist: () => durable.promise };
  void catchUp.run(member, () => doneWhenRecorded.push(catchUp.isDone), new AbortController().signal);
  await nextTurn();
  assert.equal(doneWhenRecorded.length, 0);
  durable.resolve();
  await catchUp.awaited;
  assert.deepEqual([doneWhenRecorded, catchUp.isDone], [[false], true]);
});

test("the first catch-up is not recorded if the member stops before it completes", async () => {
  const catchUp = new FirstCatchUp(systemClock, { electionTimeoutMs: 60_000 });
  const abort = new AbortController();
  const member = { linearize: async () => abort.abort(), persist: () => Promise.resolve() };
  await catchUp.run(member, () => assert.fail("recorded"), abort.signal);
  assert.equal(catchUp.isDone, false);
});
