// The replica and the store's slow readers get the same figure for the available disk space.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AvailableSpace } from "../../mvcc/index.ts";
import { DiskSpace } from "./disk-space.ts";
import type { LoopAccess, SpaceParts } from "./parts.ts";

const MIB = 1024 * 1024;

/** Creates a member on a disk with 50 MiB of reserved blocks. A pending checkpoint needs 10 MiB. */
function member({ limitsWrites = true, retainedMib = 0 }) {
  const disk = { freeBytes: 100 * MIB };
  const usableBytes = (): number => disk.freeBytes + 50 * MIB;
  const limits: AvailableSpace[] = [];
  const engines = {
    freeBytes: () => disk.freeBytes,
    usableBytes,
    freeSpace: async () => ({ freeBytes: disk.freeBytes, usableBytes: usableBytes() }),
    sizes: () => ({ bytesOnDisk: 20 * MIB, bytesInUse: 20 * MIB, checkpointBytes: 10 * MIB }),
    limitViews: (availableBytes: AvailableSpace) => limits.push(availableBytes),
  };
  const replica = {
    ...{ appliedIndex: 1, appendedBytes: 0, unstoredBytes: 0 },
    logNeeds: { reserveBytes: 0, nextSegmentBytes: 0, reclaimableBytes: retainedMib * MIB },
    deletionBudget: { beginMeasurement() {} },
    members: () => [1, 2, 3],
    setDiskSpace() {},
  };
  const store = { sizeBytes: 0, liveKeys: 0, pendingWrites: 0, unflushedCommits: 0, compaction: "done" };
  const handle = (event: () => void): void => event();
  const parts = { member: { replica, watchable: { store } }, replica, clock: { now: () => 0 }, storage: { engines } };
  const space = new DiskSpace({ ...parts, handle } as unknown as SpaceParts & LoopAccess, { limitsWrites });
  const measureInBackground = async (): Promise<number> => {
    replica.appendedBytes += 100 * MIB;
    space.check({ isAlarmed: false, isHolding: false });
    await Promise.resolve();
    return space.freeBytes;
  };
  return { disk, measureInBackground, forViews: limits[0] ?? assert.fail("the views have no limit") };
}

test("views may use root's reserved blocks exactly if writes may, and neither gets a checkpoint's space", async () => {
  for (const limitsWrites of [true, false]) {
    const { forViews, measureInBackground } = member({ limitsWrites });
    const expected = (limitsWrites ? 90 : 140) * MIB;
    assert.deepEqual([forViews(), await measureInBackground()], [expected, expected]);
  }
});

test("views see a disk fill up before the next periodic measurement", () => {
  const { disk, forViews } = member({});
  disk.freeBytes = 5 * MIB;
  assert.equal(forViews(), 0);
});

test("retained log segments are available to views, unless their space is needed at once", () => {
  const { forViews } = member({ retainedMib: 200 });
  assert.deepEqual([forViews(), forViews(90 * MIB), forViews(91 * MIB)], [290 * MIB, 290 * MIB, 90 * MIB]);
});
