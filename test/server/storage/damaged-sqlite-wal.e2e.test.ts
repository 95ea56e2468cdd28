// SQLite silently discards the commits in a damaged WAL. A member must replay them from its Raft log, or report the
// loss.
import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { MIB } from "../../support/private-volume.ts";
import { type Outcome, runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { CheckedMember } from "./checked-member.ts";

const DAMAGES: Readonly<Record<string, (file: string) => void>> = {
  deleted: (file) => rmSync(file),
  truncated: (file) => truncateSync(file, MIB),
  "corrupt header": (file) => writeFileSync(file, readFileSync(file).fill(0xff, 0, 32)),
  "corrupt page": (file) => writeFileSync(file, readFileSync(file).fill(0xff, MIB, MIB + 32)),
};

/** Applies each kind of damage to a fresh copy of a stopped member's data, and yields its name. */
function* damagedStates(member: CheckedMember): Generator<string> {
  const { dataDir } = member.process;
  const intact = temporaryDirectory();
  cpSync(dataDir, intact, { recursive: true });
  for (const [name, damage] of Object.entries(DAMAGES)) {
    rmSync(dataDir, { recursive: true });
    cpSync(intact, dataDir, { recursive: true });
    damage(`${member.databaseFile}-wal`);
    yield name;
  }
}

function saveBackup(member: CheckedMember): Promise<Outcome> {
  const file = path.join(temporaryDirectory(), "backup.db");
  return runKeelson(["snapshot", "save", file, "--data-dir", member.process.dataDir]);
}

test("commits in a corrupt SQLite WAL are replayed from the Raft log, at startup and for an offline backup", async () => {
  await using member = await CheckedMember.start();
  await member.write(4 * MIB);
  await member.growSqliteWal(4 * MIB);
  await member.process.kill();
  for (const damage of damagedStates(member)) {
    const { status, stdout, stderr } = await saveBackup(member);
    assert.equal(status, 0, `${damage}: ${stderr}`);
    assert.match(stdout + stderr, new RegExp(`\\b${member.acknowledged.size} keys`));
    await member.restart();
    await member.assertNothingLost();
    await member.process.kill();
  }
});

test("a corrupt SQLite WAL fails startup and offline backup if the Raft log no longer has its commits", async () => {
  await using member = await CheckedMember.start({ flags: ["--snapshot-count=10"] });
  await member.write(4 * MIB);
  await member.growSqliteWal(4 * MIB);
  await member.writeUntilTrimmed();
  await member.process.kill();
  for (const damage of damagedStates(member)) {
    for (const { status, stderr } of [await saveBackup(member), await runKeelson(["serve", ...member.process.flags])]) {
      assert.notEqual(status, 0, damage);
      assert.match(stderr, /the store is at entry \d+ of the log, but had been durable at \d+/);
    }
  }
});
