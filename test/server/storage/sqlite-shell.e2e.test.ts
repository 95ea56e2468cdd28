// An operator queries the store of a running member with the sqlite3 shell. Unless it is locked out, the shell deletes
// SQLite's WAL when it exits, and the member's later commits would go to the deleted file.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { MIB, PrivateVolume, withoutVolumes } from "../../support/private-volume.ts";
import { runKeelson, runProgram } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

const QUERY = "PRAGMA quick_check";
const skip = skipWithout("sqlite3");

async function assertLaterWritesSurvive(member: CheckedMember): Promise<void> {
  await member.stallBackup();
  await member.writeUntilTrimmed();
  await member.restart();
  await member.assertNothingLost();
}

test("the sqlite3 shell is locked out after startup, a backup, a defragmentation and a crash", { skip }, async () => {
  await using member = await CheckedMember.start({ flags: ["--snapshot-count=10"] });
  const assertLockedOut = async (): Promise<void> =>
    assert.match((await runProgram("sqlite3", [member.databaseFile, QUERY])).stderr, /database is locked/);
  await assertLockedOut();
  await member.write(4 * MIB);
  const backup = path.join(temporaryDirectory(), "backup.db");
  assert.equal((await runKeelson(["snapshot", "save", backup, "--endpoints", member.process.clientUrl])).status, 0);
  await assertLockedOut();
  await member.client.maintenance.defragment();
  await assertLockedOut();
  await assertLaterWritesSurvive(member);
  await assertLockedOut();
});

test("the sqlite3 shell does not harm a read-only member on a full disk", {
  skip: skip || withoutVolumes,
}, async () => {
  await using volume = await PrivateVolume.create(128);
  const flags = ["--auto-compaction-under-pressure", "--snapshot-count=10", "--wal-dir", temporaryDirectory()];
  await using member = await CheckedMember.start({ volume, flags });
  await member.write(4 * MIB);
  await member.growSqliteWal(4 * MIB);
  await member.process.kill();
  volume.fill(MIB);
  await member.restart();
  await member.process.logs("only serves reads");

  const [program, ...words] = volume.prefix;
  const file = member.databaseFile.replace(volume.hostPath(volume.directory), volume.directory);
  const query = () => runProgram(program, [...words, "sqlite3", file, QUERY]);
  // A read-only member holds no lock. The shell's checkpoint first runs out of space, and then succeeds.
  assert.equal((await query()).stdout, "ok\n");
  await member.assertNothingLost();
  member.process.signal("SIGSTOP"); // so that it does not resume yet
  volume.free();
  volume.fill(16 * MIB);
  member.process.signal("SIGCONT");
  assert.equal((await query()).stdout, "ok\n");
  assert.equal(member.sqliteWalBytes, 0);
  await member.assertNothingLost();

  volume.free();
  await member.process.ready();
  assert.match((await query()).stderr, /database is locked/);
  await assertLaterWritesSurvive(member);
});
