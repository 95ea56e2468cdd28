// A restore and --force-new-cluster must not repeat revisions that clients have seen, and must lose nothing by that.
import assert from "node:assert/strict";
import { appendFileSync, globSync, statSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { open } from "../../../src/embedded/index.ts";
import type { Patch } from "../../mutations/planted-bug.ts";
import { base64, post } from "../../releases/stored.ts";
import { clientOf, move, read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { withoutNamespaces } from "../../support/namespaces.ts";
import { ROOT } from "../../support/repository.ts";
import { runKeelson, runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { onVolume } from "./on-volume.ts";

const BILLION = 1_000_000_000;

async function keelson(...words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
  return stdout;
}

async function fencingToken(client: Client): Promise<number> {
  const lock = await client.lock("job");
  await lock.release();
  return lock.revision;
}

/** Writes what the recovery will lose, and returns the last fencing token. */
async function writeAhead(member: MemberProcess): Promise<number> {
  await using client = clientOf(member);
  for (let count = 0; count < 20; count++) await eventually("a write succeeds", () => client.put("lost", `${count}`));
  return await fencingToken(client);
}

async function assertRevisionsRose(member: MemberProcess, lastToken: number): Promise<void> {
  await using client = clientOf(member);
  assert.ok((await fencingToken(client)) > lastToken);
  const resumed = await runKeelson(["watch", "lost", `--rev=${lastToken + 1}`, `--endpoints=${member.clientUrl}`]);
  assert.match(resumed.stderr, /compacted/);
}

/** Increments a key with transactions that compare revisions, kills all members, and returns the last revision. */
async function countAndKill(cluster: Cluster): Promise<number> {
  const key = base64("counter");
  let revision = "0";
  for (let count = 1; count <= 30; count++) {
    const compare = [{ key, target: "MOD", result: "EQUAL", mod_revision: revision }];
    const success = [{ request_put: { key, value: base64(`${count}`) } }];
    revision = `${(await post(cluster.member(0), { path: "kv/txn", request: { compare, success } }))["revision"]}`;
  }
  await Promise.all(cluster.members.map((member) => member.kill()));
  return Number(revision);
}

async function force(member: MemberProcess): Promise<void> {
  member.addFlags("--force-new-cluster");
  member.start();
  await member.ready();
}

/** Asserts that forcing has left one backup with the counter's history, and has logged its path. */
async function assertBackedUp({ dataDir, log }: MemberProcess): Promise<void> {
  const [file = "", ...others] = globSync(path.join(dataDir, "before-force-*"));
  assert.deepEqual(others, []);
  assert.ok(log.includes(file));
  assert.equal(statSync(file).mode & 0o777, 0o600);
  assert.equal(JSON.parse(await keelson("export", `--snapshot=${file}`, "--rev=2")).value, "1");
  assert.equal(JSON.parse(await keelson("export", `--snapshot=${file}`)).value, "30");
}

test("after a restore, fencing tokens rise and a resumed watch fails, unless --bump-revision is 0", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  const file = path.join(cluster.directory, "backup.db");
  for (const value of ["old", "new"]) await write(member, "key", value);
  await keelson("snapshot", "save", file, `--endpoints=${member.clientUrl}`);
  const lastToken = await writeAhead(member);
  const restore = async (...flags: readonly string[]): Promise<string> => {
    await wipe(member);
    const output = await keelson("snapshot", "restore", file, ...member.flags, ...flags);
    await cluster.startMembers();
    return output;
  };
  assert.match(await restore(), /revision 1000000003\n/);
  await assertRevisionsRose(member, lastToken);
  const restoredToken = await writeAhead(member);
  await restore("--bump-revision=7", "--mark-compacted");
  await assertRevisionsRose(member, restoredToken);
  await restore(`--bump-revision=${1e15}`);
  await assertRevisionsRose(member, 1e15);
  assert.match(await restore("--bump-revision=0"), /revision 3\n/);
  assert.equal(await keelson("get", "key", "--rev=2", `--endpoints=${member.clientUrl}`), "key\nold\n");

  const offline = (...flags: readonly string[]) =>
    runKeelson(["snapshot", "restore", file, `--data-dir=${temporaryDirectory()}`, ...flags]);
  assert.match((await offline("--bump-revision=0", "--mark-compacted")).stderr, /needs a --bump-revision above 0/);
});

test("each recovery of several members starts above the last, also from a recovered cluster's backup", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 2 });
  const member = cluster.member(0);
  const save = async (name: string): Promise<string> => {
    const file = path.join(cluster.directory, name);
    await keelson("snapshot", "save", file, `--endpoints=${cluster.endpoints}`);
    return file;
  };
  const restore = async (file: string): Promise<void> => {
    const lastToken = await writeAhead(member);
    await Promise.all(cluster.members.map(wipe));
    for (const each of cluster.members) await keelson("snapshot", "restore", file, ...each.flags);
    await cluster.startMembers();
    await assertRevisionsRose(member, lastToken);
  };
  for (const name of ["original.db", "restored.db"]) {
    const file = await save(name);
    await restore(file);
    await restore(file);
  }
});

test("after `restoreFrom`, fencing tokens rise", async () => {
  const restoreFrom = path.join(temporaryDirectory(), "backup.db");
  await using original = await open({ dir: temporaryDirectory() });
  await original.backup(restoreFrom);
  await original.put("lost", "1");
  const lastToken = await fencingToken(original);
  await using restored = await open({ dir: temporaryDirectory(), restoreFrom });
  const restoredToken = await fencingToken(restored);
  assert.ok(restoredToken > lastToken);
  await using again = await open({ dir: temporaryDirectory(), restoreFrom });
  assert.ok((await fencingToken(again)) > restoredToken);
});

test("after forcing one lagging survivor and then another, fencing tokens rise and a resumed watch fails", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3 });
  const survivor = cluster.member(0);
  await write(survivor, "key");
  await survivor.stop();
  const lastToken = await writeAhead(cluster.member(1));
  await Promise.all(cluster.members.map((member) => member.kill()));
  await force(survivor);
  assert.equal(await read(survivor, "key"), "1");
  await assertRevisionsRose(survivor, lastToken);
  assert.doesNotMatch(survivor.log, /member update/);
  const forcedToken = await writeAhead(survivor);
  await survivor.kill();
  await force(cluster.member(1));
  await assertRevisionsRose(cluster.member(1), forcedToken);
});

test("a forced member keeps the transactions in its log, skips revisions once, and gives a new member its data", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3 });
  const survivor = cluster.member(0);
  const revision = await countAndKill(cluster);
  await force(survivor);
  await assertBackedUp(survivor);
  const raised = Number((await post(survivor, { path: "kv/range", request: { key: base64("counter") } }))["revision"]);
  assert.ok(raised > revision + BILLION);
  await survivor.kill();
  await cluster.startMembers([survivor]);
  const joiner = await cluster.createJoiner("joiner");
  await keelson("member", "add", joiner.name, `--peer-urls=${joiner.peerUrl}`, `--endpoints=${survivor.clientUrl}`);
  await cluster.startMembers([joiner]);
  await using joined = clientOf(joiner);
  assert.equal((await joined.getKey("counter"))?.modRevision, revision);
  assert.equal(await read(joiner, "counter"), "30");
  assert.equal((await joined.put("next", "1")).header.revision, raised + 1);
  const hashOf = (member: MemberProcess) => post(member, { path: "maintenance/hash", request: {} });
  await eventually("the stores are equal", async () => assert.deepEqual(await hashOf(joiner), await hashOf(survivor)));
});

test("forcing keeps the users, the leases and the TTLs that are only in the log", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3, flags: ["--bcrypt-cost=4"] });
  const survivor = cluster.member(0);
  const endpoints = `--endpoints=${survivor.clientUrl}`;
  for (const words of ["user add root:pw", "user grant-role root root", "auth enable"])
    await keelson(...words.split(" "), endpoints);
  const asRoot = (...words: readonly string[]) => keelson(...words, endpoints, "--user=root:pw");
  const [, lease = ""] = /lease (\w+) granted/.exec(await asRoot("lease", "grant", "3600")) ?? [];
  await asRoot("put", "leased", "1", `--lease=${lease}`);
  const connect = (user: string) => clientOf(survivor, { credentials: { user, password: "pw" } });
  {
    await using root = connect("root");
    await root.put("expiring", "1", { ttlSeconds: 3600 });
    await root.auth.addUser("ann", "pw");
    await root.put("brief", "1", { ttlSeconds: 2 });
  }
  await Promise.all(cluster.members.map((member) => member.kill()));
  await force(survivor);
  assert.match((await runKeelson(["get", "leased", endpoints])).stderr, /user name is empty/);
  await using ann = connect("ann");
  await assert.rejects(ann.get("leased"), { code: "permission-denied" });
  await using root = connect("root");
  await eventually("the key expires", async () => (await root.getKey("brief")) === undefined);
  assert.ok((await root.getKey("expiring")) !== undefined);
  assert.match(await asRoot("lease", "timetolive", lease, "--keys"), /remaining\(3\d{3}s\).*leased/);
  await asRoot("lease", "revoke", lease);
  assert.equal(await root.getKey("leased"), undefined);
});

const FORCED_LOG = "src/server/storage/forced-log.ts";
for (const [step, file, find] of [
  ["while it writes the backup", "src/server/storage/save-backup.ts", "yield Buffer.concat([...pending,"],
  ["before it ends the history", FORCED_LOG, "endHistory(store, {"],
  ["before it replaces the log", FORCED_LOG, "const work = storage.wal.append([batch]);"],
  ["after it has replaced the log", FORCED_LOG, "const { snapshot, entries, hardState } = recovered;"],
] as const)
  test(`a member that is killed ${step} completes the forcing, even without the flag`, async () => {
    await using cluster = await Cluster.start({ product: "keelson", size: 3 });
    const survivor = cluster.member(0);
    const revision = await countAndKill(cluster);
    const patch: Patch = { file, find, replace: `process.kill(process.pid, "SIGKILL"); ${find}` };
    const program = [
      `--import=${import.meta.resolve("../../mutations/preload-patches.ts")}`,
      `${ROOT}/src/cli/main.ts`,
    ];
    const killed = await runProgram(process.execPath, [...program, "serve", ...survivor.flags, "--force-new-cluster"], {
      env: { KEELSON_PATCHES: JSON.stringify([patch]) },
      timeoutMs: 60_000,
    });
    assert.equal(killed.status, null, killed.stderr);
    assert.doesNotMatch(killed.stderr, /restarting member/);
    appendFileSync(survivor.logFile, killed.stderr);
    await cluster.startMembers([survivor]);
    await using client = clientOf(survivor);
    const { header, kvs } = await client.get("counter");
    assert.ok(header.revision > revision + BILLION);
    assert.equal(kvs[0]?.modRevision, revision);
    assert.equal((await client.cluster.members()).length, 1);
    await assertBackedUp(survivor);
  });

test("forcing a single member keeps its history, and at a new address says how to update the peer URL", async () => {
  await using cluster = await Cluster.start({ product: "keelson" });
  const member = cluster.member(0);
  for (const value of ["old", "new"]) await write(member, "key", value);
  await member.stop();
  await move(member);
  await force(member);
  const endpoints = `--endpoints=${member.clientUrl}`;
  assert.equal(await keelson("get", "key", "--rev=2", endpoints), "key\nold\n");
  const [, command = ""] = /"keelson (member update [^"\\]*)/.exec(member.log) ?? assert.fail(member.log);
  await keelson(...command.split(" "), endpoints);
  await using client = clientOf(member);
  assert.deepEqual((await client.cluster.members())[0]?.peerUrls, [member.peerUrl]);
});

test("forcing continues without a backup that does not fit, and says so", { skip: withoutNamespaces }, () => {
  onVolume(
    200,
    `
    await using cluster = await Cluster.start({ product: "keelson", size: 2 });
    const survivor = cluster.member(0);
    { await using client = new Client({ endpoints: [survivor.clientUrl] }); await fill(client) }
    await cluster.member(1).kill();
    await survivor.stop();
    leave(8 * MIB); // the startup frees another 16 MiB, by deleting the spare log segment
    survivor.addFlags("--force-new-cluster");
    await cluster.startMembers([survivor]);
    assert.match(survivor.log, /cannot save a backup with the old versions/);
    assert.match(survivor.log, SHORTAGE);
    assert.deepEqual(files().filter((file) => /before-force/.test(file)), []);
    await using client = new Client({ endpoints: [survivor.clientUrl] });
    assert.equal((await client.getKey("key11")).value.length, MIB);
    assert.ok((await client.put("new", "key")).header.revision > 1_000_000_014);`,
  );
});
