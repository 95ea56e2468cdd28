// How DiskSpace treats the log segments that a leader retains for its followers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskSpace } from "./disk-space.ts";
import type { LoopAccess, SpaceParts } from "./parts.ts";
import { isCompactionDue } from "./pressure.ts";

const MIB = 1024 * 1024;
const STORE_MIB = 400;

/** Creates an idle leader. With `logFreeMib`, its log has a volume of its own. */
function leader({
  freeMib,
  retainedMib = 0,
  logFreeMib,
}: {
  freeMib: number;
  retainedMib?: number;
  logFreeMib?: number;
}) {
  const state = { freeMib, nowMs: 0, retainableMib: 0 };
  const replica = {
    ...{ appliedIndex: 1, appendedBytes: 0, unstoredBytes: 0 },
    logNeeds: { reserveBytes: 0, nextSegmentBytes: 0, reclaimableBytes: retainedMib * MIB },
    members: () => [1, 2, 3],
    setDiskSpace({ retainableBytes }: { retainableBytes: number }) {
      state.retainableMib = retainableBytes / MIB;
    },
  };
  const store = { sizeBytes: 0, liveKeys: 0, pendingWrites: 0, unflushedCommits: 0, compaction: "done" };
  const sizes = () => ({ bytesOnDisk: STORE_MIB * MIB, bytesInUse: STORE_MIB * MIB });
  const logVolume = logFreeMib === undefined ? undefined : { freeBytes: () => logFreeMib * MIB };
  const storage = { engines: { freeBytes: () => state.freeMib * MIB, sizes }, logVolume };
  const parts = { member: { replica, watchable: { store } }, replica, clock: { now: () => state.nowMs }, storage };
  const space = new DiskSpace(parts as unknown as SpaceParts & LoopAccess);
  return { space, state, compacts: isCompactionDue({ used: space.used, lowest: 0, isLeader: true }) };
}

test("retained log segments don't cause a compaction of the history", () => {
  assert.equal(leader({ freeMib: 350 }).compacts, true);
  assert.equal(leader({ freeMib: 350, retainedMib: 100 }).space.used, leader({ freeMib: 450 }).space.used);
  assert.equal(leader({ freeMib: 350, retainedMib: 100 }).compacts, false);
});

test("the log may retain a quarter of the spare space, but nothing if a copy of the store would not fit", () => {
  assert.equal(leader({ freeMib: 1040 }).state.retainableMib, 250);
  assert.equal(leader({ freeMib: 470 }).state.retainableMib, 0);
});

test("a log on its own volume is limited by that volume, and frees no space for the store", () => {
  const { state, compacts } = leader({ freeMib: 350, retainedMib: 100, logFreeMib: 240 });
  assert.deepEqual([state.retainableMib, compacts], [50, true]);
});

test("an idle member keeps measuring its disk while it retains log segments", () => {
  const limits = [0, 100].map((retainedMib) => {
    const { space, state } = leader({ freeMib: 1040, retainedMib });
    Object.assign(state, { freeMib: 30, nowMs: 100 });
    space.check({ isAlarmed: false, isHolding: false });
    return state.retainableMib;
  });
  assert.deepEqual(limits, [250, 0]);
});
