// Power losses that discard every write that a real member has not synced.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { readTrimmedIndex } from "../../support/cluster/raft-log.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes as skip } from "../../support/private-volume.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

const MOMENTS: Readonly<Record<string, (member: CheckedMember) => Promise<void>>> = {
  "after the Raft log is trimmed": (member) => member.writeUntilTrimmed(),
  "during a backup": async (member) => {
    await member.stallBackup();
    await member.writeUntilTrimmed();
    assert.ok(member.sqliteWalBytes > MIB);
  },
  "during a defragmentation": async (member) => {
    await member.writeUntilTrimmed();
    const files = member.storeFiles("*");
    member.client.maintenance.defragment().catch(() => undefined);
    const hasCopy = (): boolean => member.storeFiles("*").some((file) => !files.includes(file));
    await eventually("the copy has begun", hasCopy, { intervalMs: 1 });
  },
  "after a defragmentation": async (member) => {
    await member.writeUntilTrimmed();
    await member.client.maintenance.defragment();
  },
};

for (const [moment, reach] of Object.entries(MOMENTS))
  test(`a power loss ${moment} loses no acknowledged write`, { skip }, async () => {
    await using volume = await PrivateVolume.create(256);
    await using member = await CheckedMember.start({ volume, flags: ["--snapshot-count=10"] });
    await member.write(4 * MIB);
    const writing = assert.rejects(async () => {
      for (;;) await member.put(4000);
    });
    await reach(member);
    await member.process.kill();
    await writing;
    volume.losePower();
    await member.restart();
    await member.assertNothingLost();
  });

test("a power loss in a recycled log segment loses no acknowledged write", { skip }, async () => {
  await using volume = await PrivateVolume.create(2048);
  await using member = await CheckedMember.start({ volume, flags: [`--max-log-bytes=${32 * MIB}`] });
  const { wal } = member.layout;
  const isRecycled = () => {
    const segments = readdirSync(wal).filter((name) => name.endsWith(".wal"));
    return readFileSync(path.join(wal, segments.sort().at(-1) ?? ""))[52] === 1;
  };
  for (let rounds = 0; !isRecycled(); rounds++) {
    assert(rounds < 30, "no segment was recycled");
    await member.write(8 * MIB, { valueBytes: 500_000 });
  }
  const writing = assert.rejects(member.write(64 * MIB));
  await member.put(4000);
  await member.process.kill();
  await writing;
  volume.losePower();
  await member.restart();
  await member.assertNothingLost();
});

const RESTARTS = [
  { disk: "has free space", leftBytes: 64 * MIB, isReadOnly: false },
  { disk: "is nearly full", leftBytes: 32 * MIB, isReadOnly: false },
  { disk: "is too full for the checkpoint", leftBytes: MIB, isReadOnly: true },
];

for (const { disk, leftBytes, isReadOnly } of RESTARTS)
  test(`a commit whose sync failed survives a restart and a power loss if the disk ${disk}`, { skip }, async () => {
    await using volume = await PrivateVolume.create(128);
    // The Raft log is on another disk, so it does not fail, and trimming it frees no space for the checkpoint.
    const flags = ["--auto-compaction-under-pressure", "--wal-dir", temporaryDirectory()];
    await using member = await CheckedMember.start({ volume, flags });
    await member.write(4 * MIB);
    await member.growSqliteWal(4 * MIB);
    const { raftIndex } = await member.client.maintenance.status();
    {
      using _failure = volume.failNewBlocks();
      member.process.reportsExit = false;
      // The blocks that ext4 has preallocated still work. Keep each commit small, so that it is a single transaction.
      await assert.rejects(async () => {
        for (;;) {
          const walBytes = member.sqliteWalBytes;
          await member.put(MIB / 2);
          await eventually("the WAL grows", () => !member.process.isRunning || member.sqliteWalBytes > walBytes);
        }
      });
      assert.equal(await member.process.ended(), 1);
      assert.match(member.process.log, /cannot write .*\.sqlite/);
    }
    member.process.reportsExit = true;
    volume.fill(leftBytes);
    await member.restart();
    await member.process.kill();
    assert.equal(member.process.log.includes("only serves reads"), isReadOnly);
    if (isReadOnly) assert.ok(readTrimmedIndex(member.layout) > raftIndex, "the restart has trimmed the log");

    volume.losePower();
    volume.free();
    await member.restart();
    await member.assertNothingLost();
  });
