import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../adapters/index.ts";
import { LogReplay } from "./log-replay.ts";

const running = { clock: systemClock, isStopped: () => false };

test("a replay ends at the commit index that was recovered, whatever is committed later", async () => {
  const replica = { commitIndex: 9, appliedIndex: 5 };
  const replay = new LogReplay(replica, { ...running, timeoutMs: Number.POSITIVE_INFINITY });
  Object.assign(replica, { commitIndex: 20, appliedIndex: 8 });
  assert.equal(replay.isDone, false);
  replica.appliedIndex = 9;
  await replay.awaited;
  assert.equal(replay.isDone, true);
});

test("a replay that takes too long releases its waiters, and is still not done", async () => {
  const replay = new LogReplay({ commitIndex: 9, appliedIndex: 5 }, { ...running, timeoutMs: 0 });
  await replay.awaited;
  assert.equal(replay.isDone, false);
});
