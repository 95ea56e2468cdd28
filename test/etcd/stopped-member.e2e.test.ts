// Tests restoring from a stopped etcd member's directory, and migrating such a directory in place.
import assert from "node:assert/strict";
import { copyFileSync, cpSync, existsSync, globSync, renameSync, rmSync, truncateSync, utimesSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pino } from "pino";
import { NODE_FILES } from "../../src/db/adapters/files/index.ts";
import { importEtcdData } from "../../src/server/backup/restore-etcd.ts";
import { dataLayout, loadConfig, readPosition, restoreSnapshot, type ServerConfig } from "../../src/server/index.ts";
import { checkOut, skipWithout as skipWithoutRelease } from "../releases/releases.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { MemberProcess, Product } from "../support/cluster/member-process.ts";
import { runKeelson, runProgram } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { Etcdctl } from "./clients/etcdctl.ts";

const skip = skipWithout("etcd", "etcdctl");

function configOf(dataDir: string): ServerConfig {
  return loadConfig([`--data-dir=${dataDir}`], {}).config;
}

const restore = (source: string) => restoreSnapshot(source, configOf(temporaryDirectory()));

/** The first step of `keelson serve`. */
function claim(dataDir: string): Promise<void> {
  const config = configOf(dataDir);
  const options = { layout: dataLayout(config), log: pino({ enabled: false }), onWaiting: () => undefined };
  return importEtcdData(config, { ...options, ask: () => Promise.resolve([]) });
}

async function startAs(product: Product, member: MemberProcess): Promise<void> {
  member.product = product;
  member.start();
  await member.ready();
}

async function assertRefusedByEtcd(member: MemberProcess, dataDir = member.dataDir): Promise<void> {
  const { status, stderr } = await runProgram("etcd", [...member.flags, `--data-dir=${dataDir}`]);
  assert.equal(status, 1, stderr);
  assert.match(stderr, /member\/(snap\/)?\.touch: (not|is) a directory/);
}

test("an etcd directory is rejected while etcd is running, or if its backend lacks committed WAL entries", {
  skip,
}, async () => {
  const flags = ["--backend-batch-interval=1h", "--backend-batch-limit=1000000"];
  await using cluster = await Cluster.start({ product: "etcd", size: 3, flags });
  const leader = cluster.member(await cluster.leader());
  const { dataDir } = leader;
  const ctl = new Etcdctl(leader.clientUrl);
  for (const use of [() => restore(dataDir), () => readPosition(configOf(dataDir)), () => claim(dataDir)])
    await assert.rejects(use, /etcd is running with it/);

  await ctl.prints("put", "acknowledged", "write");
  await leader.kill();
  for (const use of [() => restore(dataDir), () => readPosition(configOf(dataDir))])
    await assert.rejects(use, /its last writes are only in its log\. Start all members with etcd/);

  await startAs("etcd", leader);
  await ctl.prints("put", "any", "key");
  // The last leader appends a write that is never committed. The backend is complete without that write.
  const last = cluster.member(await cluster.leader());
  await new Etcdctl(last.clientUrl).prints("get", "any");
  const others = cluster.members.filter((member) => member !== last);
  await Promise.all(others.map((member) => member.kill()));
  await fetch(`${last.clientUrl}/v3/kv/put`, {
    method: "POST",
    body: '{"key":"bm8="}',
    signal: AbortSignal.timeout(300),
  }).catch(() => undefined);
  await last.stop();
  assert.equal((await readPosition(configOf(last.dataDir))).revision, 3);
  const { keys, revision } = await restore(last.dataDir);
  assert.deepEqual({ keys, revision }, { keys: 2, revision: 3 });
});

test("restoring from an etcd directory detects a stale backend, a missing WAL, corruption and a restarted etcd", {
  skip,
}, async () => {
  await using cluster = await Cluster.start({ product: "etcd", flags: ["--snapshot-count=2"] });
  const etcd = cluster.member(0);
  const ctl = new Etcdctl(cluster);
  const member = path.join(etcd.dataDir, "member");
  const [store, older] = [path.join(member, "snap/db"), path.join(cluster.directory, "older.db")];
  await ctl.prints("snapshot", "save", older);
  for (const key of ["a", "b", "c"]) await ctl.prints("put", key, "1");
  await ctl.prints("del", "c");
  await ctl.prints("compaction", "--physical", "5");
  await etcd.stop();
  const { stdout } = await runKeelson(["snapshot", "revision", etcd.dataDir]);
  assert.match(stdout, /^term 2, revision 5, index \d+\n$/);
  const [first, second] = [await restore(etcd.dataDir), await restore(member)];
  assert.deepEqual([first.revision, first.keys, first.identity.clusterId], [5, 2, second.identity.clusterId]);

  // Make the backend large enough for the restore to call `progress` before it finishes.
  await startAs("etcd", etcd);
  for (let count = 0; count < 5; count++) await ctl.run(["put", "large"], { input: "x".repeat(1_000_000) });
  await etcd.stop();
  const target = temporaryDirectory();
  const progress = (): void => utimesSync(store, 0, 0); // simulates a write by etcd
  await assert.rejects(restoreSnapshot(member, configOf(target), { progress }), /etcd was started while its store/);
  assert.notEqual((await restoreSnapshot(member, configOf(target))).identity.clusterId, first.identity.clusterId);
  await assert.rejects(restore(target), /it is the directory of a Keelson member/);

  copyFileSync(older, store);
  await assert.rejects(restore(member), /its last writes are only in its log/);
  truncateSync(store, 9000);
  await assert.rejects(restore(member), /snap\/db: page \d+ is damaged/);
  rmSync(path.join(member, "wal"), { recursive: true });
  await assert.rejects(restore(member), /there is no log in .*; if etcd had a --wal-dir, move that directory there/);
});

test("after a crash at any step of an in-place migration, etcd cannot start and Keelson can resume", {
  skip,
}, async (t) => {
  await using cluster = await Cluster.start({ product: "etcd" });
  const etcd = cluster.member(0);
  await new Etcdctl(cluster).prints("put", "k", "v");
  await etcd.stop();
  // Drop padding.
  for (const segment of globSync(path.join(etcd.dataDir, "member/wal/*.wal"))) truncateSync(segment, 65_536);
  const crashes: string[] = [];
  for (const name of ["makeDirectory", "rename", "write"] as const) {
    const perform = NODE_FILES[name];
    t.mock.method(NODE_FILES, name, (one: string, other: string) => {
      perform(one, other);
      const copy = temporaryDirectory();
      cpSync(etcd.dataDir, copy, { recursive: true });
      crashes.push(copy);
    });
  }
  await claim(etcd.dataDir);
  t.mock.restoreAll();
  assert.ok(crashes.length >= 7, `${crashes.length} steps`);
  for (const dataDir of crashes) {
    await assertRefusedByEtcd(etcd, dataDir);
    await claim(dataDir);
    await assertRefusedByEtcd(etcd, dataDir);
    assert.equal((await readPosition(configOf(dataDir))).revision, 2);
    const exists = (file: string): boolean => globSync(path.join(dataDir, "member", file)).length > 0;
    assert.deepEqual(["snap.etcd/db", "wal/etcd/*.wal", "snap/db", ".touch"].map(exists), [true, true, false, false]);
  }
});

test("a member with --wal-dir can be migrated in place, and moved back to etcd with Keelson's writes", {
  skip,
}, async () => {
  await using cluster = await Cluster.create({ product: "etcd" });
  const member = cluster.member(0);
  const [walDir, backup] = [path.join(cluster.directory, "log"), path.join(cluster.directory, "backup.db")];
  const ctl = new Etcdctl(cluster);
  member.addFlags("--wal-dir", walDir);
  const positionOf = async (): Promise<string> =>
    (await runKeelson(["snapshot", "revision", member.dataDir, "--wal-dir", walDir])).stdout;
  for (const [product, balance, revision] of [
    ["etcd", "100", 2],
    ["keelson", "40", 3],
  ] as const) {
    await startAs(product, member);
    await ctl.prints("put", "balance", balance);
    await member.stop();
    assert.match(await positionOf(), new RegExp(`revision ${revision},`));
  }
  await assertRefusedByEtcd(member);
  assert.equal(globSync(path.join(walDir, "etcd/*.wal")).length, 1);

  await runKeelson(["snapshot", "save", backup, "--data-dir", member.dataDir, "--wal-dir", walDir]);
  for (const directory of [member.dataDir, walDir]) renameSync(directory, `${directory}.keelson`);
  const names = ["name", "data-dir", "wal-dir", "initial-cluster", "initial-advertise-peer-urls"];
  await ctl.prints("snapshot", "restore", backup, ...names.map((name) => `--${name}=${member.flag(name)}`));
  await startAs("etcd", member);
  assert.equal(await ctl.prints("get", "balance"), "balance\n40\n");

  // The second documented rollback procedure, which reuses etcd's old files.
  await member.stop();
  for (const [old, place] of [
    [`${member.dataDir}.keelson/member/snap.etcd`, `${member.dataDir}/member/snap`],
    [`${walDir}.keelson/etcd`, walDir],
  ] as const) {
    rmSync(place, { recursive: true });
    renameSync(old, place);
  }
  await startAs("etcd", member);
  assert.equal(await ctl.prints("get", "balance"), "balance\n100\n");
});

test("etcd files left by an earlier Keelson release are quarantined, with a warning if etcd has modified them", {
  skip: skip || skipWithoutRelease("756280a2"),
}, async () => {
  await using cluster = await Cluster.start({ product: "etcd" });
  const member = cluster.member(0);
  const ctl = new Etcdctl(cluster);
  await ctl.prints("put", "balance", "100");
  await member.stop();
  member.checkout = checkOut("756280a2");
  await startAs("keelson", member);
  await ctl.prints("put", "balance", "40");
  await member.stop();
  member.checkout = undefined;
  await assert.rejects(restore(member.dataDir), /it is the directory of a Keelson member/);
  const untouched = temporaryDirectory();
  cpSync(member.dataDir, untouched, { recursive: true });

  await startAs("etcd", member);
  await ctl.prints("put", "balance", "7");
  await assert.rejects(claim(member.dataDir), /was migrated to Keelson, but etcd is running with it/);
  await member.stop();
  const warnings = (): number => member.log.split("etcd has written to this directory").length - 1;
  for (const dataDir of [member.dataDir, untouched]) {
    member.addFlags("--data-dir", dataDir);
    await startAs("keelson", member);
    assert.equal(await ctl.prints("get", "balance"), "balance\n40\n");
    await member.stop();
    assert.equal(warnings(), 1);
    await assertRefusedByEtcd(member);
    assert.equal(existsSync(path.join(dataDir, "member/snap/db")), false);
  }
});
