import assert from "node:assert/strict";
import { test } from "node:test";
import type { RaftNode } from "../../../raft/index.ts";
import { ActiveFollowers } from "./active-followers.ts";

/** Returns whether a follower is catching up at each of `indexes`, after a snapshot. The log has entries 101 to 200. */
function statesAt(indexes: readonly number[], lagEntriesMax: number): readonly (boolean | undefined)[] {
  const position = { id: "2", index: 0, needsSnapshot: true, silentTimeouts: 0 };
  const node = { firstIndex: 101, lastApplied: 200, followerPositions: [position] } as unknown as RaftNode;
  const parts = { node, sender: { resumeIndexOf: () => undefined }, archive: { isServing: () => false } };
  const followers = new ActiveFollowers(parts, lagEntriesMax);
  followers.poll();
  return indexes.map((index) => {
    Object.assign(position, { index, needsSnapshot: false });
    return followers.poll()[0]?.isCatchingUp;
  });
}

test("a follower is catching up until the next compaction of a short log cannot cut it off", () => {
  assert.deepEqual(statesAt([100, 149, 150], 5000), [true, true, false]);
});

test("a follower is catching up until it is within the entries that a compaction keeps", () => {
  assert.deepEqual(statesAt([150, 189, 190], 10), [true, true, false]);
});
