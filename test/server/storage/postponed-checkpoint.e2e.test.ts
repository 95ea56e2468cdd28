// A full disk keeps the store's file from growing. Small commits then stay in SQLite's WAL, where they are durable.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { walBytes } from "../../../src/db/adapters/sqlite/wal-file.ts";
import { readTrimmedIndex } from "../../support/cluster/raft-log.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes as skip } from "../../support/private-volume.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

/** Writes a value that needs new pages, and waits for its commit. Returns the value's log index. */
async function commit(member: CheckedMember, valueBytes = 30_000): Promise<number> {
  await member.put(valueBytes);
  const key = [...member.acknowledged.keys()].at(-1) ?? assert.fail();
  const { raftIndex } = await member.client.maintenance.status();
  const isInWal = (): boolean => readFileSync(`${member.databaseFile}-wal`).includes(key);
  await eventually("the store has committed the value", () => !member.process.isRunning || isInWal());
  assert.ok(member.process.isRunning, "the member has exited");
  return raftIndex;
}

/** Returns a member whose last writes exist only in SQLite's WAL, and not in the Raft log. */
async function withPostponedCheckpoint(volume: PrivateVolume): Promise<CheckedMember> {
  // The Raft log needs free space for a snapshot, so it is on another disk.
  const flags = ["--auto-compaction-under-pressure=false", "--snapshot-count=10", "--wal-dir", temporaryDirectory()];
  const member = await CheckedMember.start({ volume, flags });
  await member.write(MIB);
  await member.client.maintenance.defragment(); // leaves no free pages
  volume.fill(0);
  await commit(member);
  const index = await commit(member);
  await eventually("the Raft log is trimmed", async () => {
    // The log retains 5,000 entries in addition to --snapshot-count. These ones add no rows.
    await Promise.all(Array.from({ length: 1000 }, () => member.client.delete("missing")));
    return readTrimmedIndex(member.layout) > index;
  });
  assert.ok(walBytes(member.databaseFile) > 60_000, "the checkpoints were postponed");
  return member;
}

const ENDINGS: Readonly<Record<string, (member: CheckedMember, volume: PrivateVolume) => Promise<unknown>>> = {
  "a kill": (member) => member.process.kill(),
  "a clean shutdown": async (member) => assert.equal(await member.process.stop(), 0),
  "a commit that exceeds the WAL": async (member) => {
    member.process.reportsExit = false;
    await member.put(MIB);
    assert.equal(await member.process.ended(), 1);
    assert.match(member.process.log, /cannot write .*\.sqlite: ENOSPC/);
  },
  "a second attempt that gets further": async (member, volume) => {
    volume.free();
    volume.fill(100_000);
    await commit(member, 300_000);
    await member.process.kill();
  },
  "the checkpoint, which needs no further write": async (member, volume) => {
    volume.free();
    await eventually("the WAL is empty", () => walBytes(member.databaseFile) === 0);
    await member.process.kill();
  },
};

for (const [ending, end] of Object.entries(ENDINGS))
  test(`writes whose checkpoint was postponed survive a power loss after ${ending}`, { skip }, async () => {
    await using volume = await PrivateVolume.create(128);
    await using member = await withPostponedCheckpoint(volume);
    await end(member, volume);
    volume.losePower();
    volume.free();
    await member.restart();
    await member.assertNothingLost();
  });

test("backups and a read-only restart find the writes whose checkpoint was postponed", { skip }, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await withPostponedCheckpoint(volume);
  const file = path.join(temporaryDirectory(), "backup.db");
  assert.equal((await runKeelson(["snapshot", "save", file, "--endpoints", member.process.clientUrl])).status, 0);
  const { stdout, stderr } = await runKeelson(["snapshot", "restore", file, "--data-dir", `${file}.restored`]);
  assert.match(stdout + stderr, new RegExp(`\\b${member.acknowledged.size} keys`));
  await member.restart();
  await member.process.logs("only serves reads");
  await member.assertNothingLost();
});

test("a single member that compacts under pressure rejects writes on a full disk, and resumes", { skip }, async () => {
  await using volume = await PrivateVolume.create(128);
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure"] });
  await member.write(MIB);
  await member.client.maintenance.defragment();
  await member.put(30_000); // its commit follows a second later
  volume.fill(0);
  await assert.rejects(async () => {
    for (;;) await commit(member);
  }, /database space exceeded/);
  volume.free();
  await eventually("a write succeeds", () => member.put(1).then(() => true));
  await member.assertNothingLost();
});
