// A member with --auto-compaction-under-pressure recovers automatically from a crash on a volume that it has filled.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes as skip } from "../../support/private-volume.ts";
import { CheckedMember } from "./checked-member.ts";

const UNDER_PRESSURE = "--auto-compaction-under-pressure";
/** A value of 4,200 bytes is the worst case, because it occupies a whole 8 KiB page. */
const VALUE_SIZES = [300, 4200, 500_000];
const UNTIL_FULL = Number.POSITIVE_INFINITY;

async function assertAcceptsWrites(member: CheckedMember): Promise<void> {
  await eventually("a write succeeds", async () => !member.process.isRunning || (await member.put(1)));
  await member.assertNothingLost();
}

for (const valueBytes of VALUE_SIZES)
  for (const hasBackup of [false, true]) {
    const values = `values of ${valueBytes} bytes${hasBackup ? " during a stalled backup" : ""}`;

    test(`a volume that is filled with live ${values} accepts writes after a crash and a deletion`, {
      skip,
    }, async () => {
      await using volume = await PrivateVolume.create(128);
      await using member = await CheckedMember.start({ volume, flags: [UNDER_PRESSURE] });
      await member.write(4 * MIB, { valueBytes });
      if (hasBackup) await member.stallBackup();
      await assert.rejects(member.write(UNTIL_FULL, { valueBytes }), /database space exceeded/);
      await member.restart();
      await member.assertNothingLost();
      // The first compaction changes most pages of the file, and frees few of them.
      for (const digits of ["0123", "456789abcd"]) {
        await member.deleteKeys(digits);
        const { header } = await member.client.get("any");
        await member.client.compact(header.revision, { physical: true }).catch((error: Error) => {
          assert.match(error.message, /has been compacted/); // the automatic compaction came first
        });
      }
      await assertAcceptsWrites(member);
    });
  }

for (const valueBytes of VALUE_SIZES) {
  const overwrites = { valueBytes, keysMax: Math.ceil((2 * MIB) / valueBytes) };

  test(`a volume that is filled with the history of ${valueBytes}-byte values accepts writes after a crash`, {
    skip,
  }, async () => {
    await using volume = await PrivateVolume.create(128);
    await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-retention=0"] });
    member.process.reportsExit = false;
    await assert.rejects(member.write(UNTIL_FULL, overwrites));
    await member.process.logs("ENOSPC");
    member.process.addFlags(UNDER_PRESSURE);
    await member.restart();
    await assertAcceptsWrites(member);
  });

  test(`overwriting ${valueBytes}-byte values continues during a stalled backup, and after a crash`, {
    skip,
  }, async () => {
    await using volume = await PrivateVolume.create(128);
    await using member = await CheckedMember.start({ volume, flags: [UNDER_PRESSURE] });
    await member.write(4 * MIB, overwrites);
    await member.stallBackup();
    await member.write(128 * MIB, overwrites);
    await member.restart();
    await assertAcceptsWrites(member);
  });
}
