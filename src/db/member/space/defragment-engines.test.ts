import assert from "node:assert/strict";
import { test } from "node:test";
import { defragmentEngines } from "./defragment-engines.ts";

test("a defragmentation leaves space for the next log segment only while the log is growing", async () => {
  const logNeeds = { reclaimableBytes: 0, reserveBytes: 16, nextSegmentBytes: 16, isPreparingSpare: false };
  const replica = { logNeeds, appendedBytes: 100, unstoredBytes: 0, lastIndex: 5, appliedIndex: 5 };
  const reserves: unknown[] = [];
  const defragment = async (reserveBytes?: () => number): Promise<void> => {
    reserves.push(reserveBytes?.());
    logNeeds.isPreparingSpare = true;
    reserves.push(reserveBytes?.());
    logNeeds.isPreparingSpare = false;
    Object.assign(replica, { appendedBytes: 103, unstoredBytes: 3 });
    reserves.push(reserveBytes?.());
  };
  await defragmentEngines({ defragment, sizes: () => ({ bytesOnDisk: 0, bytesInUse: 0 }) }, replica);
  assert.deepEqual(reserves, [0, 16, 19]);
});
