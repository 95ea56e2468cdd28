// What a new or restored cluster decides before it serves: its version, its first user, and its time.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { checkOut, RELEASE_0_8_0, skipWithout } from "../../releases/releases.ts";
import { base64 } from "../../releases/stored.ts";
import { clientOf, read, wipe, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const DAY_MS = 86_400_000;
const AS_ROOT = { credentials: { user: "root", password: "pw" } };

function fileWith(text: string): string {
  const file = path.join(temporaryDirectory(), "file");
  writeFileSync(file, text);
  return file;
}

async function keelson(...words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await runKeelson(words);
  assert.equal(status, 0, stderr);
  return stdout;
}

/** Sends a serializable read without credentials, and resolves with the HTTP status and the body. */
async function readLocally({ clientUrl }: MemberProcess): Promise<string> {
  const body = JSON.stringify({ key: base64("key"), serializable: true });
  const response = await fetch(`${clientUrl}/v3/kv/range`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

/** Starts the cluster with one clock that is a day ahead. Its member nearly always wins, because the others are slow. */
async function startWithWrongLeader(cluster: Cluster): Promise<void> {
  const [wrong = assert.fail(), ...others] = cluster.members;
  const clock = fileWith(`const now = Date.now; Date.now = () => now() + ${DAY_MS};`);
  wrong.prefix = ["env", `NODE_OPTIONS=--require=${clock}`];
  wrong.addFlags("--election-timeout=200", "--heartbeat-interval=20");
  for (const member of others) member.addFlags("--election-timeout=3000");
  wrong.start();
  await wrong.alive();
  await cluster.startMembers(others);
  await wrong.ready();
}

test("a restored cluster with a root password holds a read until it has begun, and then requires a login", async () => {
  await using source = await Cluster.start({ product: "keelson" });
  await write(source.member(0), "key", "secret");
  const backup = path.join(source.directory, "backup.db");
  await keelson("snapshot", "save", backup, `--endpoints=${source.endpoints}`);
  await source.member(0).stop();

  const password = fileWith("\ufeffpw \r\n\r\n");
  await using cluster = await Cluster.create({ product: "keelson", size: 2 });
  for (const member of cluster.members) {
    await keelson("snapshot", "restore", backup, ...member.flags);
    member.addFlags(`--initial-root-password-file=${password}`, "--bcrypt-cost=4");
  }
  const first = cluster.member(0);
  first.start();
  await first.logs(/(re)?starting member/);
  const held = readLocally(first);
  assert.equal((await fetch(`${first.clientUrl}/ui/leases`)).status, 503);
  await cluster.startMembers([cluster.member(1)]);
  assert.doesNotMatch(await held, /^200/);
  await first.ready();
  assert.match(await readLocally(first), /user name is empty/);
  assert.equal(await read(first, "key", AS_ROOT), "secret");

  // The chart's Job passes the same Secret in a variable, including its line break.
  const users = fileWith("users: { root: { passwordEnv: ETCDCTL_PASSWORD, roles: [root] } }");
  const env = { ETCDCTL_USER: "root", ETCDCTL_PASSWORD: "pw\n" };
  const check = [
    "member",
    "trim",
    "65536",
    "--check",
    "--peer-url=http://127.0.0.1:{n}",
    `--endpoints=${cluster.endpoints}`,
  ];
  const checked = await runKeelson(check, { env });
  assert.match(checked.stdout, /No voting member has to stop/, checked.stderr);
  for (const output of [/Password of root updated/, /^$/]) {
    const applied = await runKeelson(["auth", "apply", users, `--endpoints=${cluster.endpoints}`], { env });
    assert.equal(applied.status, 0, applied.stderr);
    assert.match(applied.stdout, output);
  }

  // The flag applies only once, and its file may be deleted.
  await using root = clientOf(first, { credentials: { user: "root", password: "pw\n" } });
  await root.auth.disable();
  rmSync(password);
  await Promise.all(cluster.members.map((member) => member.stop()));
  const unchecked = await runKeelson([...check, "--command-timeout=200ms", "--dial-timeout=200ms"], { env });
  assert.equal(unchecked.status, 0, unchecked.stderr);
  first.addFlags("--force-new-cluster");
  await cluster.startMembers([first]);
  assert.equal(await read(first, "key"), "secret");
});

test("an unusable root password is reported before anything is created, and is never quoted", async () => {
  for (const [text, problem] of [
    ["\n", /it is empty/],
    ["secret\nsecret\n", /several lines/],
    ["secret".repeat(13), /longer than 72 bytes/],
  ] as const) {
    const flags = [`--data-dir=${temporaryDirectory()}`, `--initial-root-password-file=${fileWith(text)}`];
    const { status, stderr } = await runKeelson(["serve", "--check", ...flags]);
    assert.equal(status, 2);
    assert.match(stderr, problem);
    assert.doesNotMatch(stderr, /secret/);
  }
});

test("a member that may join still needs the root password file, because it can become the first leader", async () => {
  const flags = [`--data-dir=${temporaryDirectory()}`, `--peer-secret-file=${fileWith("0123456789abcdef".repeat(4))}`];
  const missing = `--initial-root-password-file=${path.join(temporaryDirectory(), "missing")}`;
  const { status, stderr } = await runKeelson(["serve", "--check", "--initial-cluster-state=auto", ...flags, missing]);
  assert.equal(status, 2);
  assert.match(stderr, /--initial-root-password-file .*no such file/);
});

test("one clock that is a day ahead neither repeats a job after a restart, nor sets a restored revision", async () => {
  await using cluster = await Cluster.start({ product: "keelson", size: 3 });
  const member = cluster.member(0);
  let runs = 0;
  const runJob = async (): Promise<void> => {
    await using client = clientOf(member);
    await client.once("invoice", () => runs++);
  };
  await runJob();
  const backup = path.join(cluster.directory, "backup.db");
  await keelson("snapshot", "save", backup, `--endpoints=${cluster.endpoints}`);
  await Promise.all(cluster.members.map((each) => each.kill()));
  await startWithWrongLeader(cluster);
  await runJob();
  assert.equal(runs, 1);

  await Promise.all(cluster.members.map((each) => each.kill()));
  for (const each of cluster.members) {
    await wipe(each);
    await keelson("snapshot", "restore", backup, ...each.flags);
  }
  await startWithWrongLeader(cluster);
  await runJob();
  assert.equal(runs, 1);
  await using client = clientOf(member);
  const beganAtMs = Date.UTC(2026, 0, 1) + (await client.put("key", "1")).header.revision / 100;
  assert.ok(Math.abs(Date.now() - beganAtMs) < DAY_MS / 2);
});

const skip = skipWithout(RELEASE_0_8_0);

test("a new cluster begins at the newest version, and rejects a member of 0.8.0", { skip }, async () => {
  await using cluster = await Cluster.create({ product: "keelson", size: 3 });
  const [first, second, old] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  old.checkout = checkOut(RELEASE_0_8_0);
  old.start();
  await cluster.startMembers([first, second]);
  await first.logs("cluster version 8");
  await write(first, "key");
  await old.logs(/the cluster has version 8, but member \w+ supports only version 7; upgrade Keelson/);
  await old.stop();
  old.checkout = undefined;
  await cluster.startMembers([old]);
  await eventually("the upgraded member has the key", async () => (await read(old, "key")) === "1");
});
