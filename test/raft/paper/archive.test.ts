// A leader with an archive sends compacted entries instead of a snapshot.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, Message } from "../../../src/raft/index.ts";
import { accepted, bytes, one, only, pastOf, refused } from "./messages.ts";
import { elect, type Setup, settle, TestReplica } from "./test-replica.ts";

const TERMS = [1, 1, 1, 3, 3, 3, 3, 3];

/**
 * Returns a leader that has compacted its whole log, and has archived the entries after index 2. C has yet to respond
 * to the returned probe. The archive has no entries ready until `isLoaded` is set.
 */
function leaderWithArchive(setup: Setup = {}) {
  const replica = new TestReplica({ past: pastOf(TERMS), ...setup });
  const probe = one(settle(replica, elect(replica), ["B"]), "AppendEntries", "C");
  const entries: readonly Entry[] = [...replica.disk.entries];
  const archive = {
    baseIndex: 2,
    isLoaded: false,
    termAt: (index: number) => (index >= archive.baseIndex ? entries[index - 1]?.term : undefined),
    entries: (_follower: string, from: number) => (archive.isLoaded ? entries.slice(from - 1) : []),
  };
  replica.node.setArchive(archive);
  replica.node.compact({ index: replica.status.lastApplied, state: bytes("state"), keepEntries: 0 });
  return { replica, probe, archive };
}

/** Lets C report that its log matches up to index 3. */
function replicatingFromArchive(setup: Setup = {}) {
  const { replica, probe, archive } = leaderWithArchive(setup);
  const retry = one(replica.step(refused(probe, { lastIndex: 3, lastTerm: 1 })), "AppendEntries", "C");
  assert.deepEqual([retry.prevLogIndex, retry.prevLogTerm, retry.entries], [3, 1, []]);
  assert.deepEqual(replica.step(accepted(retry)), []);
  return { replica, archive };
}

function indexesToC(messages: readonly Message[]): readonly (readonly number[])[] {
  const appends = only(messages, "AppendEntries").filter(({ to }) => to === "C");
  return appends.map(({ entries }) => entries.map(({ index }) => index));
}

test("a follower gets only heartbeats until the archive has its entries, and then gets them without an event", () => {
  const { replica, archive } = replicatingFromArchive();
  assert.deepEqual(indexesToC(replica.tick()), [[]]);
  archive.isLoaded = true;
  assert.deepEqual(indexesToC(replica.drain()), [[4, 5, 6, 7, 8, 9]]);
});

for (const [limit, expected] of [
  [
    { entriesPerMessageMax: 2 },
    [
      [4, 5],
      [6, 7],
    ],
  ],
  [{ messageBytesMax: 1 }, [[4], [5]]],
] as const) {
  test(`archived entries are subject to ${Object.keys(limit)} and to flow control`, () => {
    const { replica, archive } = replicatingFromArchive({ ...limit, inflightMessagesMax: 2 });
    archive.isLoaded = true;
    assert.deepEqual(indexesToC(replica.drain()), expected);
  });
}

test("a follower gets a snapshot if the archive drops its entries", () => {
  const { replica, archive } = replicatingFromArchive();
  archive.baseIndex = 4;
  one(replica.tick(), "InstallSnapshot", "C");
});

test("a follower whose log ends before the archive gets a snapshot", () => {
  const { replica, probe } = leaderWithArchive();
  one(replica.step(refused(probe, { lastIndex: 1, lastTerm: 1 })), "InstallSnapshot", "C");
});

test("§5.3 the leader skips a whole conflicting term in the archive", () => {
  const { replica, probe } = leaderWithArchive();
  const retry = one(replica.step(refused(probe, { lastIndex: 7, lastTerm: 2 })), "AppendEntries", "C");
  assert.equal(retry.prevLogIndex, 3);
});
