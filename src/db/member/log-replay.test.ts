import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "../../raft/index.ts";
import { systemClock } from "../adapters/index.ts";
import { encodeProposal, type MemberCommand } from "../replica/index.ts";
import { LogReplay } from "./log-replay.ts";

const running = { clock: systemClock, isStopped: () => false };

/** A replica whose entries 10 and 11 aren't known to be committed. */
function recovered(uncommitted: MemberCommand = { type: "compact", revision: 1 }) {
  const command = encodeProposal({ member: 1n, incarnation: 1, number: 1 }, uncommitted);
  const entryAt = (index: number): Entry => ({ type: "command", index, term: 1, command });
  return { commitIndex: 9, appliedIndex: 5, lastIndex: 11, entryAt };
}

test("log replay finishes at the recovered commit index, regardless of later commits", async () => {
  const replica = recovered();
  const replay = new LogReplay(replica, { ...running, timeoutMs: Number.POSITIVE_INFINITY });
  Object.assign(replica, { commitIndex: 20, appliedIndex: 8 });
  assert.equal(replay.isDone, false);
  replica.appliedIndex = 9;
  await replay.awaited;
  assert.equal(replay.isDone, true);
});

test("a log replay timeout releases the waiters without marking the replay as done", async () => {
  const replay = new LogReplay(recovered(), { ...running, timeoutMs: 0 });
  await replay.awaited;
  assert.equal(replay.isDone, false);
});

test("log replay waits until an uncommitted auth change is applied or truncated", () => {
  for (const outcome of [{ appliedIndex: 11 }, { lastIndex: 10 }]) {
    const replica = recovered({ type: "auth", change: { type: "user-delete", user: "ann" } });
    const replay = new LogReplay(replica, { ...running, timeoutMs: 0 });
    replica.appliedIndex = 10;
    assert.equal(replay.isDone, false);
    Object.assign(replica, outcome);
    assert.equal(replay.isDone, true);
    replica.lastIndex = 20;
    assert.equal(replay.isDone, true);
  }
});
