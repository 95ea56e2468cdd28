// Tests how far a member compacts its Raft log.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CrashDisk } from "../../../lab/simulator/index.ts";
import { type Entry, membershipOf, RaftNode } from "../../../raft/index.ts";
import { Wal } from "../../wal/index.ts";
import type { LogLimit } from "../observer.ts";
import { ActiveFollowers } from "./active-followers.ts";
import { type CompactionLimits, LogCompactor } from "./log-compactor.ts";
import type { Compaction } from "./wal-archive.ts";

const ADDED_AT = 5;

/** A member that was added with entry 5 and has applied everything up to `applied`. */
function joinedParts(applied: number): { readonly node: RaftNode; readonly wal: Wal } {
  const entries = Array.from({ length: applied }, (_, at): Entry => {
    const place = { index: at + 1, term: 1 };
    if (place.index !== ADDED_AT) return { ...place, type: "no-op" };
    return { ...place, type: "membership", membership: membershipOf(["a", "b", "c"], ["d"]) };
  });
  const hardState = { currentTerm: 1, votedFor: undefined, commitIndex: applied };
  const storage = { membership: membershipOf([]), hardState, entries, lastApplied: applied };
  const disk = new CrashDisk();
  const { wal, repairs } = Wal.open(disk, { identity: { clusterId: 1n, memberId: 4n }, nonce: 1 });
  for (const operation of repairs.operations) disk.run(operation);
  const written = wal.append([{ snapshot: undefined, entries, hardState }]);
  for (const operation of written?.operations ?? []) disk.run(operation);
  written?.done();
  return { node: new RaftNode({ id: "d", seed: "1" }, storage, 0), wal };
}

/** Returns a compactor that retains nothing in the WAL, and adds the limits that force a compaction to `causes`. */
function compactorOf(node: RaftNode, wal: Wal, limits: CompactionLimits, causes: string[] = []): LogCompactor {
  const parts = { node, sender: { resumeIndexOf: () => undefined }, archive: { isServing: () => false } };
  const followers = new ActiveFollowers(parts, limits.keepEntries);
  const compact = (compaction: Compaction, cause: LogLimit | undefined): void => {
    if (cause !== undefined) causes.push(cause.kind);
    node.compact(compaction);
  };
  return new LogCompactor({ node, wal, followers, retention: { compact }, observer: {} }, limits);
}

/** The compactor of such a member, with limits that always call for a compaction. */
function joined(applied: number): LogCompactor {
  const { node, wal } = joinedParts(applied);
  return compactorOf(node, wal, {
    snapshotCount: 1,
    keepEntries: 0,
    logBytesMax: Number.MAX_SAFE_INTEGER,
  });
}

const store = { engine: "a", beganFull: false, freeBytes: Number.POSITIVE_INFINITY };

test("a joining member does not compact its log until it knows the voters", () => {
  assert.equal(joined(ADDED_AT - 1).start({ ...store, durableIndex: ADDED_AT - 1 }), undefined);
  assert.equal(joined(ADDED_AT + 2).start({ ...store, durableIndex: ADDED_AT - 1 }), undefined);
  assert.notEqual(joined(ADDED_AT).start({ ...store, durableIndex: ADDED_AT }), undefined);
});

const LAST = 4000;

/** A log of LAST entries of 24 bytes, and a follower that is receiving the snapshot at index 100. */
function withFollower(limits: Partial<CompactionLimits> = {}, freeBytes = store.freeBytes) {
  const { node, wal } = joinedParts(LAST);
  const follower = { id: "a", index: 100, needsSnapshot: true, silentTimeouts: 0 };
  Object.defineProperty(node, "followerPositions", { value: [follower] });
  const causes: string[] = [];
  const allLimits = { snapshotCount: 10, keepEntries: 5, logBytesMax: 1e9, ...limits };
  const compactor = compactorOf(node, wal, allLimits, causes);
  const start = () => compactor.start({ ...store, durableIndex: LAST, freeBytes });
  /** Returns the last compacted index. */
  const compact = (started = start()): number => {
    started?.work.done();
    started?.done();
    return node.firstIndex - 1;
  };
  return { compactor, follower, causes, start, compact };
}

test("count-based log compaction keeps the entries that a follower needs after its snapshot", () => {
  const { follower, compact, causes } = withFollower();
  assert.equal(compact(), 100);
  Object.assign(follower, { needsSnapshot: false, silentTimeouts: 20 });
  assert.equal(compact(), 100);
  Object.assign(follower, { index: 2000, silentTimeouts: 0 });
  assert.equal(compact(), 2000);
  follower.index = LAST;
  assert.equal(compact(), LAST - 5);
  assert.deepEqual(causes, []);
});

test("log compaction keeps the entries of a follower that reconnects while the snapshot is being saved", () => {
  const { follower, start, compact } = withFollower();
  follower.silentTimeouts = 100;
  const started = start();
  follower.silentTimeouts = 0;
  assert.equal(compact(started), 100);
  follower.index = 2000;
  assert.equal(start(), undefined, "an older snapshot is never saved");
});

for (const [kind, limits, freeBytes] of [
  ["size", { logBytesMax: 10_000 }, undefined],
  ["memory", { memoryBytesMax: 1_000_000 }, undefined],
  ["disk", {}, 1_000_000],
] as const) {
  test(`at the ${kind} limit, the log is compacted past a stalled follower`, () => {
    const { compact, causes } = withFollower(limits, freeBytes);
    assert.equal(compact(), LAST - 5);
    assert.deepEqual(causes, [kind]);
  });

  test(`log compaction keeps a follower's backlog that fits within the ${kind} limit`, () => {
    const { follower, compact } = withFollower(limits, freeBytes);
    follower.index = LAST - 300;
    assert.equal(compact(), LAST - 300);
  });
}

test("a snapshot without disk space compacts nothing, and is retried after a delay", () => {
  const { compactor, start, compact } = withFollower();
  const started = start();
  assert.ok(started?.work.optional);
  started.work.optional.isSkipped = true;
  assert.equal(compact(started), 0);
  assert.equal(start(), undefined);
  for (let tick = 0; tick < 10; tick++) compactor.tick();
  assert.equal(compact(), 100);
});

test("the lower log size limit of a single-member cluster stops applying when a learner or voter is added", () => {
  const limits = { snapshotCount: 1e9, keepEntries: 5, logBytesMax: 1e9, singleMemberLogBytesMax: 1000 };
  const isCompacted = [membershipOf(["d"]), membershipOf(["d"], ["a"]), membershipOf(["a", "d"])].map((value) => {
    const { node, wal } = joinedParts(100);
    Object.defineProperty(node, "membership", { value });
    return compactorOf(node, wal, limits).start({ ...store, durableIndex: 100 }) !== undefined;
  });
  assert.deepEqual(isCompacted, [true, false, false]);
});
