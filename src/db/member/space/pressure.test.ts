import assert from "node:assert/strict";
import { test } from "node:test";
import { isCompactionDue, isDefragmentationDue, revisionToCompact } from "./pressure.ts";

const MIB = 1024 * 1024;

test("under space pressure, a leader compacts at 75% usage, before its followers do", () => {
  const isDue = (used: number, isLeader: boolean): boolean => isCompactionDue({ used, lowest: 0.3, isLeader });
  assert.deepEqual(
    [isDue(0.74, true), isDue(0.75, true), isDue(0.8, false), isDue(0.82, false)],
    [false, true, false, true],
  );
});

test("a store that is full at startup or after a compaction must grow before the next pressure compaction", () => {
  for (const lowest of [0.75, 0.9, 1, 1.2])
    assert.equal(isCompactionDue({ used: lowest, lowest, isLeader: true }), false);
  assert.equal(isCompactionDue({ used: 0.92, lowest: 0.9, isLeader: true }), false);
  assert.equal(isCompactionDue({ used: 0.93, lowest: 0.9, isLeader: true }), true);
});

test("a pressure compaction keeps the newest revisions, and always advances the compaction revision", () => {
  const store = { revision: 1800, compactRevision: 1000 };
  assert.deepEqual(
    [0.75, 0.875, 1.5].map((used) => revisionToCompact(store, used)),
    [1400, 1600, 1700],
  );
  assert.equal(revisionToCompact({ revision: 8, compactRevision: 7 }, 0.75), 8);
});

test("a file is defragmented if most of it is unused, and the disk has space for the copy", () => {
  const sizes = { bytesOnDisk: 900 * MIB, bytesInUse: 200 * MIB, freeBytes: 1000 * MIB, quotaBytes: 2048 * MIB };
  assert.equal(isDefragmentationDue(sizes), true);
  assert.equal(isDefragmentationDue({ ...sizes, bytesInUse: 450 * MIB }), false);
  assert.equal(isDefragmentationDue({ ...sizes, freeBytes: 250 * MIB }), false);
  assert.equal(isDefragmentationDue({ ...sizes, bytesOnDisk: 30 * MIB, bytesInUse: MIB }), false);
});
