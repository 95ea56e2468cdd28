import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskSpace } from "./disk-space.ts";
import type { LoopAccess, SpaceParts } from "./parts.ts";

const MIB = 1024 * 1024;
const IDLE = { isAlarmed: false, isHolding: false };

/** Creates a single-member cluster with a frozen clock, whose next WAL segment is already preallocated. */
function lone({ freeMib = 0, usedMib = 0, unusedMib = 0, unstoredMib = 0, copyMib = 0 }) {
  const disk = { freeBytes: freeMib * MIB };
  const replica = {
    appliedIndex: 1,
    appendedBytes: 0,
    unstoredBytes: unstoredMib * MIB,
    logNeeds: { reserveBytes: 0, nextSegmentBytes: 0, reclaimableBytes: 0 },
    given: { freeBytes: 0, headroomBytes: 0, retainableBytes: 0 },
    members: () => [1],
    setDiskSpace(given: { freeBytes: number; headroomBytes: number; retainableBytes: number }) {
      this.given = given;
    },
  };
  const store = { sizeBytes: 0, liveKeys: 0, pendingWrites: 0, unflushedCommits: 0, compaction: "done" };
  const sizes = () => ({ bytesOnDisk: (usedMib + unusedMib) * MIB, bytesInUse: usedMib * MIB });
  const engines = { freeBytes: () => disk.freeBytes, sizes, copyBytes: copyMib * MIB };
  const parts = { member: { replica, watchable: { store } }, replica, clock: { now: () => 0 }, storage: { engines } };
  const space = new DiskSpace(parts as unknown as SpaceParts & LoopAccess);
  space.check(IDLE);
  return { space, replica, disk };
}

test("DiskSpace limits in-flight writes by the free disk space, regardless of unused store pages", () => {
  const { space } = lone({ freeMib: 15, unusedMib: 60 });
  space.admitted(MIB);
  assert.equal(space.isBusy(0.5 * MIB), false);
  assert.equal(space.isBusy(MIB), true);
});

test("DiskSpace admits one large write into pages freed by a deletion, although the file has not shrunk", () => {
  assert.equal(lone({ freeMib: 8 }).replica.given.headroomBytes, 0);
  const { space, replica } = lone({ freeMib: 8, unusedMib: 60 });
  assert.equal(replica.given.headroomBytes, 20 * MIB);
  assert.equal(space.isBusy(1.5 * MIB), false);
  space.admitted(1.5 * MIB);
  assert.equal(space.isBusy(1), true);
});

test("the copy that a transfer reads causes no compaction, rejects no write, and does not end the log's retention", () => {
  const before = lone({ freeMib: 180, usedMib: 100 });
  const during = lone({ freeMib: 80, usedMib: 100, copyMib: 100 });
  assert.ok(before.space.used > 0);
  assert.equal(during.space.used, before.space.used);
  assert.equal(during.replica.given.headroomBytes, before.replica.given.headroomBytes);
  assert.deepEqual([during.replica.given.freeBytes, during.replica.given.retainableBytes], [80 * MIB, 10 * MIB]);
});

test("the free space reported to the WAL excludes the space that pending store writes need", () => {
  assert.equal(lone({ freeMib: 30, unstoredMib: 6 }).replica.given.freeBytes, 18 * MIB);
});

test("DiskSpace measures the disk again when the WAL grows, even if the store's size is constant", () => {
  const { space, replica, disk } = lone({ freeMib: 40 });
  disk.freeBytes -= 16 * MIB;
  space.check(IDLE);
  assert.equal(replica.given.freeBytes, 40 * MIB);
  replica.appendedBytes += 2 * MIB;
  space.check(IDLE);
  assert.equal(replica.given.freeBytes, 24 * MIB);
});

test("DiskSpace blocks writes while space is reserved, and then measures the reclaimed space", async () => {
  const { space, replica, disk } = lone({ freeMib: 14 });
  await space.reserveFor(async () => {
    assert.equal(space.isBusy(1), true);
    disk.freeBytes = 50 * MIB;
  });
  assert.equal(space.isBusy(1), false);
  assert.equal(replica.given.freeBytes, 50 * MIB);
});
