// A spare segment that is late must not make the log create two segments on a disk that has room for one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import type { Work } from "../../../src/db/wal/index.ts";
import { leaderOf, put, started } from "./scenario.ts";

const MIB = 1024 * 1024;
const SEGMENT_BYTES = 16_384;
const PUTS = 200;

/** How often an append has created a segment while the spare was being prepared. */
function segmentsBesideTheSpare(freeBytes: number): number {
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
  replica.setDiskSpace({ freeBytes, roomBytes: Number.POSITIVE_INFINITY });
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
  // Other operations come from a generator, which only the shell may consume.
  return Array.isArray(work?.operations) && work.operations.some(({ length }) => length === SEGMENT_BYTES);
}

test("appends wait for the spare segment on a disk that is nearly full", () => {
  assert.equal(segmentsBesideTheSpare(4 * MIB + 2 * SEGMENT_BYTES), 0);
});

test("appends don't wait for it on a disk with room", () => {
  assert.ok(segmentsBesideTheSpare(100 * MIB) > 0);
});
