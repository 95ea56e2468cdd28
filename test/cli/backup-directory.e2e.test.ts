// Backups must survive the loss of their cluster, and recovery commands must not succeed with a part of the data.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { buildRelease } from "../releases/programs.ts";
import { RELEASE_0_7_1, skipWithout as skipWithoutRelease } from "../releases/releases.ts";
import { keelson as keelsonOf } from "../releases/stored.ts";
import { clientOf, read, wipe } from "../support/cluster/auto-cluster.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { runKeelson } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

async function keelson(...words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
  return stdout;
}

async function fill(member: MemberProcess, prefix: string, count: number): Promise<void> {
  await using client = clientOf(member);
  for (let number = 0; number < count; number++) await client.put(`${prefix}${number}`, "v");
}

/** A backup directory. It renames each new file to the next year from 2001 on, so that no test waits for the clock. */
class Backups {
  readonly directory = temporaryDirectory();
  #year = 2000;

  /** Resolves with the new file. */
  async save({ clientUrl }: MemberProcess, year = ++this.#year): Promise<string> {
    const output = await keelson("snapshot", "save", this.directory, "--keep=2", `--endpoints=${clientUrl}`);
    const file = path.join(this.directory, `snapshot-${year}0101T000000Z.db`);
    renameSync(/saved at (.*)/.exec(output)?.[1] ?? assert.fail(output), file);
    return file;
  }

  restore(): Promise<string> {
    return keelson("snapshot", "restore", this.directory, `--data-dir=${temporaryDirectory()}`);
  }

  /** Asserts that restoring the directory fails because of `file`, and creates nothing. */
  async assertBlockedBy(file: string): Promise<void> {
    const dataDir = temporaryDirectory();
    const { status, stderr } = await runKeelson(["snapshot", "restore", this.directory, `--data-dir=${dataDir}`]);
    assert.match(stderr, new RegExp(`but ${path.basename(file)} .*Name the file to restore`));
    assert.deepEqual([status, readdirSync(dataDir)], [2, []]);
  }
}

/** Replaces the data of all members, with a backup or with nothing. */
async function replaceData(cluster: Cluster, backup?: string): Promise<void> {
  await Promise.all(cluster.members.map(wipe));
  if (backup !== undefined)
    for (const { flags } of cluster.members) await keelson("snapshot", "restore", backup, ...flags);
  await cluster.startMembers();
}

test("the last backup of a lost cluster stays, and blocks a restore of the directory until it is recovered", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  const backups = new Backups();
  await fill(member, "config/", 10);
  const lost = await backups.save(member);
  await replaceData(cluster);
  const empty = await backups.save(member);
  await backups.assertBlockedBy(lost);

  await fill(member, "heartbeat/", 20);
  for (let count = 0; count < 2; count++) await backups.save(member);
  assert.deepEqual([existsSync(lost), existsSync(empty)], [true, false]);
  await backups.assertBlockedBy(lost);

  await replaceData(cluster, lost);
  const recovered = await backups.save(member);
  assert.match(await backups.restore(), /: 10 keys/);

  await replaceData(cluster);
  await backups.save(member);
  await backups.assertBlockedBy(recovered);
  await replaceData(cluster, recovered);
  await backups.save(member);
  assert.match(await backups.restore(), /: 10 keys, revision \d{13}/);
});

test("separately restored members agree, and a member that joins them knows what they were restored from", async () => {
  await using source = await Cluster.start({ product: "keelson" });
  await using cluster = await Cluster.create({ product: "keelson", size: 3 });
  await fill(source.member(0), "config/", 3);
  const [related, unrelated] = [new Backups(), new Backups()];
  const file = await related.save(source.member(0));
  await replaceData(source);
  const other = await unrelated.save(source.member(0));
  const restored = cluster.members.slice(0, 2);
  for (const { flags } of restored) await keelson("snapshot", "restore", file, ...flags);
  await cluster.startMembers(restored);
  await cluster.startMembers([cluster.member(2)]);
  for (const member of cluster.members) await related.save(member);
  assert.match(await related.restore(), /: 3 keys/);
  assert.equal(readdirSync(related.directory).length, 3, "two of the new cluster, and the last of the source");
  await unrelated.save(cluster.member(2));
  await unrelated.assertBlockedBy(other);
});

test("the last backup before forcing stays, and does not block a restore", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 2 });
  const survivor = cluster.member(0);
  const backups = new Backups();
  await fill(survivor, "config/", 3);
  const before = await backups.save(survivor);
  await Promise.all(cluster.members.map((member) => member.kill()));
  survivor.addFlags("--force-new-cluster");
  await cluster.startMembers([survivor]);
  for (let count = 0; count < 2; count++) await backups.save(survivor);
  assert.ok(existsSync(before));
  assert.match(await backups.restore(), /: 3 keys, revision \d{13}/);
});

for (const product of ["keelson", "etcd"] as const)
  test(`a backup of ${product} that is dated in the future does not win a restore`, {
    skip: product === "etcd" && skipWithout("etcd"),
  }, async () => {
    await using cluster = await Cluster.start({ product });
    const backups = new Backups();
    await backups.save(cluster.member(0), 2999);
    await fill(cluster.member(0), "config/", 300);
    const file = path.join(backups.directory, "snapshot-20010101T000000Z.db");
    await keelson("snapshot", "save", file, `--endpoints=${cluster.endpoints}`);
    await backups.assertBlockedBy(file);
  });

test("backups from before an upgrade don't block a restore, and the earlier release restores a new one", {
  skip: skipWithoutRelease(RELEASE_0_7_1),
}, async () => {
  const checkout = await buildRelease(RELEASE_0_7_1);
  await using cluster = await Cluster.start({ product: "keelson", checkout });
  const member = cluster.member(0);
  const backups = new Backups();
  await fill(member, "old/", 2);
  await backups.save(member);
  await member.stop();
  member.checkout = undefined;
  await cluster.startMembers();
  await fill(member, "new/", 2);
  const file = await backups.save(member);
  assert.match(await backups.restore(), /: 4 keys/);

  await wipe(member);
  keelsonOf(["snapshot", "restore", file, ...member.flags], { checkout, directory: cluster.directory });
  member.checkout = checkout;
  await cluster.startMembers();
  assert.equal(await read(member, "new/1"), "v");
});

test("an offline backup fails without the member's --wal-dir, unless a flag accepts the loss", async () => {
  const walDir = temporaryDirectory();
  await using cluster = await Cluster.start({ product: "keelson", flags: [`--wal-dir=${walDir}`] });
  const member = cluster.member(0);
  await fill(member, "config/", 30);
  await member.kill();
  const file = path.join(cluster.directory, "survivor.db");
  const save = (...flags: readonly string[]) =>
    runKeelson(["snapshot", "save", file, `--data-dir=${member.dataDir}`, ...flags]);
  const unmounted = path.join(cluster.directory, "unmounted");
  mkdirSync(unmounted);
  for (const flags of [[], [`--wal-dir=${unmounted}`]]) {
    const { status, stderr } = await save(...flags);
    assert.match(stderr, /log is missing .* Pass the member's --wal-dir.* add --allow-missing-wal/);
    assert.deepEqual([status, existsSync(file)], [2, false]);
  }
  assert.match((await save(`--wal-dir=${walDir}`)).stdout, /: 30 keys/);
  const { status, stderr } = await save("--allow-missing-wal");
  assert.match(stderr, /^warning: the log cannot be read .* the last writes are missing/);
  assert.equal(status, 0);
});
