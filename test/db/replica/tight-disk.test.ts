// On a nearly full disk, WAL appends wait for the spare (preallocated) segment, and for a lagging store to catch up.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import type { Work } from "../../../src/db/wal/index.ts";
import { followerOf, leaderOf, put, requireSameStores, started } from "./scenario.ts";

const MIB = 1024 * 1024;
const SEGMENT_BYTES = 16_384;
const PUTS = 200;

/** Counts the appends that created their own segment while the spare segment was being preallocated. */
function segmentsCreatedDuringPreallocation(freeBytes: number): number {
  const cluster = started();
  const leader = leaderOf(cluster);
  const { replica } = leader;
  const [takeEffects, backgroundDone] = [replica.takeEffects.bind(replica), replica.backgroundDone.bind(replica)];
  let [isPreparing, spares, count] = [false, 0, 0];
  replica.takeEffects = (now) => {
    const effects = takeEffects(now);
    if (isPreparing && createsSegment(effects.append)) count++;
    if (createsSegment(effects.background)) [isPreparing, spares] = [true, spares + 1];
    return effects;
  };
  replica.backgroundDone = (now) => {
    isPreparing = false;
    backgroundDone(now);
  };
  replica.setDiskSpace({ freeBytes, headroomBytes: Number.POSITIVE_INFINITY });
  const prng = new Prng("sizes and pauses");
  for (let number = 0; number < PUTS; number++) {
    cluster.propose(leader, put(`k${number}`, "x".repeat(prng.pick([500, 2000, 5000]))));
    cluster.run(prng.pick([0, 1]));
  }
  assert.ok(spares > 0, "a spare was prepared");
  assert.equal(replica.watchable.store.liveKeys, PUTS);
  return count;
}

function createsSegment(work: Work | undefined): boolean {
  // Other operations come from a generator, which only the replica's I/O driver may consume.
  return Array.isArray(work?.operations) && work.operations.some(({ length }) => length === SEGMENT_BYTES);
}

test("WAL appends wait for the preallocated segment if the disk is nearly full", () => {
  assert.equal(segmentsCreatedDuringPreallocation(4 * MIB + 2 * SEGMENT_BYTES), 0);
});

test("WAL appends do not wait for the preallocated segment if the disk has enough free space", () => {
  assert.ok(segmentsCreatedDuringPreallocation(100 * MIB) > 0);
});

/** Returns the most entries of 500 KB that were in a follower's log but not in its store during a burst. */
function largestBacklog(freeBytes: number): number {
  const cluster = started();
  const { replica } = followerOf(cluster);
  Object.assign(replica["backlog"]["engines"], { freeBytes: () => freeBytes });
  const { store } = replica.watchable;
  let backlog = 0;
  const hasCaughtUp = (): boolean => {
    backlog = Math.max(backlog, replica.durableIndex - store.durableAppliedIndex);
    return store.liveKeys === 30;
  };
  for (let number = 0; number < 30; number++) {
    cluster.propose(leaderOf(cluster), put(`k${number}`, "x".repeat(500_000)));
    hasCaughtUp();
  }
  cluster.until(hasCaughtUp, { what: "the follower's catch-up" });
  return backlog;
}

test("a follower limits how far its log gets ahead of its store only if its disk is nearly full", () => {
  assert.ok(largestBacklog(50 * MIB) < 20);
  assert.ok(largestBacklog(1000 * MIB) > 20);
});

/** Writes 40 segments with the leader's disk nearly full, while a follower is down. */
function writeWithoutFollower(limits: { readonly logBytesMax?: number; readonly compactsUnderPressure?: boolean }) {
  const cluster = started({ limits: { snapshotCount: 10_000, keepEntries: 5000, ...limits } });
  const [leader, follower] = [leaderOf(cluster), followerOf(cluster)];
  leader.replica.setDiskSpace({ freeBytes: 0, headroomBytes: Number.POSITIVE_INFINITY });
  cluster.cutOff(follower.id);
  for (let number = 0; number < 40; number++) {
    cluster.propose(leader, put(`k${number}`, "x".repeat(SEGMENT_BYTES)));
    cluster.run(100);
  }
  assert.ok(leader.replica["wal"]["segments"].length < 20, "old segments are deleted");
  cluster.heal();
  requireSameStores(cluster);
  const { snapshotsInstalled } = cluster;
  leader.crash();
  leader.start();
  requireSameStores(cluster);
  return snapshotsInstalled;
}

test("a leader with a nearly full disk trims its WAL, but still sends a follower the entries from memory", () => {
  assert.equal(writeWithoutFollower({}), 0);
});

test("the entries in memory are still dropped at the size limit, or with compaction under pressure", () => {
  assert.equal(writeWithoutFollower({ logBytesMax: 25 * SEGMENT_BYTES }), 1);
  assert.equal(writeWithoutFollower({ compactsUnderPressure: true }), 1);
});

test("obsolete segments are deleted even if a slow disk makes another snapshot due after each one", () => {
  const cluster = started({ backgroundMs: 400, limits: { compactsUnderPressure: true, diskLogBytesMin: 1 } });
  const leader = leaderOf(cluster);
  const { replica } = followerOf(cluster);
  replica.setDiskSpace({ freeBytes: 4 * SEGMENT_BYTES, headroomBytes: Number.POSITIVE_INFINITY });
  let obsoleteBytes = 0;
  for (let number = 0; number < PUTS; number++) {
    cluster.propose(leader, put(`k${number}`, "x".repeat(SEGMENT_BYTES / 4)));
    cluster.run(100);
    obsoleteBytes = Math.max(obsoleteBytes, replica.logNeeds.reclaimableBytes);
  }
  const segments = obsoleteBytes / SEGMENT_BYTES;
  assert.ok(segments > 0 && segments < 20, `${segments} segments were obsolete at once`);
});

test("the log stays short even if a slow disk makes the synced mark due whenever it has been raised", () => {
  for (const backgroundMs of [400, 1500]) {
    const cluster = started({ backgroundMs, limits: { snapshotCount: 20, keepEntries: 10 } });
    const leader = leaderOf(cluster);
    for (let number = 0; number < 2 * PUTS; number++) {
      cluster.propose(leader, put(`k${number}`, "x".repeat(SEGMENT_BYTES / 4)));
      cluster.run(100);
    }
    const { length } = leader.replica["wal"]["segments"];
    assert.ok(length < 70, `${length} segments remain with disk operations of ${backgroundMs} ms`);
  }
});

/** Writes on a full disk until the WAL's first segment is deleted, and returns whether a spare has replaced it. */
function keepsSpare(snapshotCount: number): boolean {
  const cluster = started({ limits: { snapshotCount, keepEntries: snapshotCount / 2, diskLogBytesMin: 1 } });
  const leader = leaderOf(cluster);
  const wal = leader.replica["wal"];
  leader.replica.setDiskSpace({ freeBytes: 0, headroomBytes: Number.POSITIVE_INFINITY });
  const firstSegment = wal.tail.name;
  for (let number = 0; wal.tail.name === firstSegment || !wal.tail.isOnlySegment; number++) {
    assert.ok(number < PUTS, "the WAL is trimmed");
    cluster.propose(leader, put(`k${number}`, "x".repeat(500)));
    cluster.run(200);
  }
  cluster.run(1000);
  return wal.nextSegmentBytes === 0;
}

test("a WAL that is trimmed to one segment keeps the freed space, unless the whole log is that short", () => {
  assert.equal(keepsSpare(10_000), true);
  assert.equal(keepsSpare(8), false);
});
