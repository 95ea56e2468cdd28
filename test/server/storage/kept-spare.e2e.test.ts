// A restart keeps the preallocated next segment of the log, instead of writing it again.
import assert from "node:assert/strict";
import { existsSync, globSync, statSync, truncateSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes as skip } from "../../support/private-volume.ts";
import { CheckedMember } from "./checked-member.ts";

const spareOf = ({ layout }: CheckedMember): string => path.join(layout.wal, "spare.new");

/** Returns a stopped member whose segment has less than 512 KiB left, and whose store has free pages. */
async function withNearlyFullSegment(volume: PrivateVolume): Promise<CheckedMember> {
  const member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure=false"] });
  for (let count = 0; count < 63; count++) await member.client.put("padding", Buffer.alloc(MIB / 4));
  const { header } = await member.client.delete("padding");
  await member.client.compact(header.revision, { physical: true });
  assert.equal(await member.process.stop(), 0);
  return member;
}

test("a restart keeps the spare, so a nearly full segment rolls over on a full disk", { skip }, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await withNearlyFullSegment(volume);
  const { mtimeMs } = statSync(spareOf(member));
  await member.restart();
  await member.put(100);
  assert.equal(statSync(spareOf(member)).mtimeMs, mtimeMs);
  volume.fill(0);
  await member.put(MIB / 2);
  assert.equal(globSync("*.wal", { cwd: member.layout.wal }).length, 2);
  await member.process.kill();
  volume.losePower();
  volume.free();
  await member.restart();
  await member.assertNothingLost();
});

test("a restart replaces a sparse spare, and the spare of a nearly full disk", { skip }, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await withNearlyFullSegment(volume);
  const spare = spareOf(member);
  for (const length of [0, 16 * MIB]) truncateSync(spare, length);
  await member.restart();
  await eventually("the spare is allocated", () => existsSync(spare) && statSync(spare).blocks * 512 >= 16 * MIB);
  assert.equal(await member.process.stop(), 0);
  const { mtimeMs } = statSync(spare);
  volume.fill(10 * MIB);
  await member.restart();
  await member.put(100);
  assert.notEqual(statSync(spare, { throwIfNoEntry: false })?.mtimeMs, mtimeMs);
});
