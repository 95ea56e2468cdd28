// A scheduled backup never destroys the only copy of the data, and never reports an outdated copy as a success.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, globSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { membersOfThree, snapshotVolume, stopAll } from "../support/cluster/accidents.ts";
import { wipe, write } from "../support/cluster/auto-cluster.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess } from "../support/cluster/member-process.ts";
import { eventually } from "../support/eventually.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const ORDERS = 5;

async function fill(member: MemberProcess, prefix = "orders/"): Promise<void> {
  for (let number = 0; number < ORDERS; number++) await write(member, `${prefix}${number}`);
}

async function ordersIn(file: string): Promise<number> {
  const { status, stdout, stderr } = await runKeelson(["export", "orders/", `--snapshot=${file}`]);
  assert.equal(status, 0, stderr);
  return stdout.split("\n").length - 1;
}

function save({ clientUrl }: MemberProcess, ...words: readonly string[]) {
  return runKeelson(["snapshot", "save", `--endpoints=${clientUrl}`, ...words]);
}

/** Saves with --keep=1, and dates the file in the given year, so that no test waits for the clock. */
async function saveInYear(member: MemberProcess, directory: string, year: number): Promise<string> {
  const { status, stdout, stderr } = await save(member, directory, "--keep=1");
  assert.equal(status, 0, stderr);
  const file = path.join(directory, `snapshot-${year}0101T000000Z.db`);
  renameSync(/saved at (.*)/.exec(stdout)?.[1] ?? assert.fail(stdout), file);
  return file;
}

function keptIn(stderr: string): string {
  return /^warning: kept the earlier backup as (.*), because/m.exec(stderr)?.[1] ?? assert.fail(stderr);
}

describe("snapshot save", { concurrency: true }, () => {
  test("keeps the last backup of a lost disk, online and offline, and replaces no other kind of file", async () => {
    await using cluster = await Cluster.start({ product: "keelson", flags: [] });
    const member = cluster.member(0);
    const directory = temporaryDirectory();
    const file = path.join(directory, "backup.db");
    await save(member, file);
    await fill(member);
    assert.deepEqual(await save(member, file), { status: 0, stdout: `Snapshot saved at ${file}\n`, stderr: "" });
    assert.deepEqual(readdirSync(directory), ["backup.db"]);
    const offline = path.join(temporaryDirectory(), "offline.db");
    writeFileSync(offline, readFileSync(file));

    await wipe(member);
    await cluster.startMembers();
    const { status, stderr } = await save(member, file);
    assert.deepEqual([status, await ordersIn(keptIn(stderr))], [0, ORDERS]);

    const pipe = path.join(directory, "pipe");
    execFileSync("mkfifo", [pipe]);
    const rejected = await save(member, pipe);
    assert.match(rejected.stderr, /^Error: .*pipe exists and is not a backup, so it was not replaced/);
    assert.deepEqual([rejected.status, statSync(pipe).isFIFO(), readdirSync(directory).length], [1, true, 3]);

    await member.stop();
    const saved = await runKeelson(["snapshot", "save", offline, `--data-dir=${member.dataDir}`]);
    assert.deepEqual([saved.status, await ordersIn(keptIn(saved.stderr))], [0, ORDERS]);
  });

  test("keeps the last backup before a rollback, after the revision has caught up", async () => {
    await using cluster = await Cluster.start({ product: "keelson", flags: [] });
    const member = cluster.member(0);
    const directory = temporaryDirectory();
    await member.stop();
    const rollBack = snapshotVolume(member);
    await cluster.startMembers();
    await fill(member);
    const last = await saveInYear(member, directory, 2001);
    await member.stop();
    rollBack();
    await cluster.startMembers();
    for (const year of [2002, 2003, 2004]) {
      await saveInYear(member, directory, year);
      await fill(member, "heartbeat/");
    }
    assert.deepEqual([await ordersIn(last), readdirSync(directory).length], [ORDERS, 3]);
  });

  test("saves a member without a quorum, exits with 1, and deletes no confirmed backup", async () => {
    await using cluster = await Cluster.start({ product: "keelson", size: 3, flags: [] });
    const [a, b, c] = membersOfThree(cluster);
    const [series, file] = [temporaryDirectory(), path.join(temporaryDirectory(), "backup.db")];
    await a.stop();
    await fill(b);
    const [confirmed] = await Promise.all([saveInYear(b, series, 2001), save(b, file)]);
    await stopAll([b, c], "kill");
    a.start();
    await eventually("a responds", async () => {
      return (await runKeelson(["endpoint", "status", `--endpoints=${a.clientUrl}`])).status === 0;
    });

    const timeouts = ["--command-timeout=1s", "--dial-timeout=1s"];
    const saveUnconfirmed = (...words: readonly string[]) =>
      eventually("the snapshot is saved despite the short timeouts", async () => {
        const { status, stderr } = await save(a, ...timeouts, ...words);
        assert.equal(status, 1);
        return /^Error: .* was saved, but may lack recent writes/m.test(stderr) && stderr;
      });
    const survivor = path.join(cluster.directory, "survivor.db");
    const [stderr] = await Promise.all([
      saveUnconfirmed(file),
      saveUnconfirmed(series, "--keep=1").then(() => saveUnconfirmed(series, "--keep=1")),
      saveUnconfirmed(survivor, `--endpoints=${b.clientUrl},${a.clientUrl}`),
    ]);
    assert.deepEqual(await Promise.all([file, survivor, keptIn(stderr)].map(ordersIn)), [0, 0, ORDERS]);
    assert.match(readdirSync(series).sort().join(" "), /^snapshot-2001\w+\.db snapshot-\w+-unconfirmed\.db$/);
    const restored = await runKeelson(["snapshot", "restore", series, `--data-dir=${temporaryDirectory()}`]);
    assert.ok(restored.stdout.startsWith(`Restoring ${confirmed}\n`), restored.stderr);
  });

  test("needs --allow-missing-wal for a damaged log", async () => {
    await using cluster = await Cluster.start({ product: "keelson", flags: [] });
    const member = cluster.member(0);
    await fill(member);
    await member.stop();
    for (const segment of globSync(`${member.dataDir}/member/wal/*.wal`)) writeFileSync(segment, "damaged");
    const file = path.join(cluster.directory, "survivor.db");
    const words = ["snapshot", "save", file, `--data-dir=${member.dataDir}`];
    const rejected = await runKeelson(words);
    assert.match(rejected.stderr, /log is damaged .* add --allow-missing-wal/);
    assert.deepEqual([rejected.status, existsSync(file)], [2, false]);
    const { status, stderr } = await runKeelson([...words, "--allow-missing-wal"]);
    assert.match(stderr, /^warning: the log cannot be read/);
    assert.deepEqual([status, existsSync(file)], [0, true]);
  });
});
