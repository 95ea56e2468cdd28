// SQLite's WAL keeps its blocks between commits. They carry a member through a briefly full disk, and their old content
// never reaches a database.
import assert from "node:assert/strict";
import { appendFileSync, cpSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { walBytes } from "../../../src/db/adapters/sqlite/wal-file.ts";
import { eventually } from "../../support/eventually.ts";
import { MIB, PrivateVolume, withoutVolumes } from "../../support/private-volume.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

/** Writes a key, and waits until the store's file with this suffix contains it. */
async function commit(member: CheckedMember, suffix: "" | "-wal" = ""): Promise<string> {
  const marker = `marker ${member.acknowledged.size}.`;
  await member.client.put(marker, marker);
  member.acknowledged.set(marker, marker.length);
  const { databaseFile, process } = member;
  const isStored = (): boolean =>
    readFileSync(databaseFile + suffix).includes(marker) && (suffix === "-wal" || walBytes(databaseFile) === 0);
  await eventually("the store has committed the key", () => !process.isRunning || isStored());
  assert.ok(process.isRunning, "the member has exited");
  return marker;
}

test("small commits succeed on a full disk", { skip: withoutVolumes }, async (t) => {
  await using volume = await PrivateVolume.create(128);
  // With compaction under pressure, a single member would reject the puts.
  await using member = await CheckedMember.start({ volume, flags: ["--auto-compaction-under-pressure=false"] });
  const moments: Record<string, () => Promise<unknown>> = {
    "after a clean restart": () => member.process.stop().then(() => member.restart()),
    "after a crash": () => member.restart(),
    "after a defragmentation": () => member.client.maintenance.defragment(),
    "after a large commit": () => member.put(1.25 * MIB).then(() => commit(member)),
  };
  for (const [moment, reach] of Object.entries(moments))
    await t.test(moment, async () => {
      await reach();
      const filler = volume.hostPath(path.join(volume.directory, "filler"));
      // The other program also takes any blocks that the first commit frees.
      for (let round = 0; round < 2; round++) {
        for (const bytes of [MIB, 4096])
          assert.throws(() => {
            for (;;) appendFileSync(filler, Buffer.alloc(bytes));
          }, /ENOSPC/);
        await commit(member);
      }
      volume.free();
    });
  await member.assertNothingLost();
});

test("after kill -9, the old frames in SQLite's WAL are ignored", async (t) => {
  await using member = await CheckedMember.start();
  await member.write(4 * MIB);
  await commit(member);
  const { databaseFile, process } = member;
  const olderDatabase = readFileSync(databaseFile);
  await member.write(MIB);
  await commit(member);
  // A backup makes the WAL collect several transactions.
  const backup = await member.stallBackup();
  await commit(member, "-wal");
  await member.put(100_000);
  const lastMarker = await commit(member, "-wal");
  backup.cancel();
  await eventually("the WAL is empty", () => walBytes(databaseFile) === 0);
  await process.kill();
  const killed = temporaryDirectory();
  cpSync(process.dataDir, killed, { recursive: true });
  t.afterEach(async () => {
    await process.kill();
    rmSync(process.dataDir, { recursive: true });
    cpSync(killed, process.dataDir, { recursive: true });
  });
  const damageWal = (): void => {
    const wal = readFileSync(`${databaseFile}-wal`);
    wal.write("damage", wal.indexOf(lastMarker));
    writeFileSync(`${databaseFile}-wal`, wal);
  };

  await t.test("if the WAL is damaged", async () => {
    damageWal();
    await member.restart();
    await member.assertNothingLost();
  });
  await t.test("if the database is replaced with an older copy", async () => {
    writeFileSync(databaseFile, olderDatabase);
    await member.restart();
    await member.assertNothingLost();
  });
  await t.test("if the database is truncated, which is reported", async () => {
    truncateSync(databaseFile, statSync(databaseFile).size - 100);
    assert.match((await runKeelson(["serve", ...process.flags])).stderr, /the file was truncated/);
  });
});
