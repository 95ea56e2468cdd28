// Tests in-place migration from etcd: running `keelson serve` with etcd's flags and data directory.
import assert from "node:assert/strict";
import { existsSync, globSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { MemberProcess } from "../support/cluster/member-process.ts";
import { runKeelson } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { Etcdctl } from "./clients/etcdctl.ts";

const skip = skipWithout("etcd", "etcdctl");
const [ROOT, ANN] = ["--user=root:first", "--user=ann:second"];

/** Returns a Keelson process with the same flags and data directory as the given etcd member. */
function asKeelson({ name, clientUrl, logFile, flags }: MemberProcess): MemberProcess {
  return new MemberProcess({ product: "keelson", name, clientUrl, logFile, flags });
}

/** Creates keys, a deletion, a compaction, users and a leased key. The last change is deliberately not a key write. */
async function fill(endpoint: string): Promise<{ readonly lease: string }> {
  await using client = new Client({ endpoints: [endpoint] });
  for (let from = 0; from < 2000; from += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => client.put(`key${from + at}`, "x".repeat(500))));
  for (const value of ["1", "2", "3"]) await client.put("changed", value);
  await client.delete("key7");
  const ctl = new Etcdctl(endpoint);
  await ctl.prints("compaction", "--physical", "100");
  const lease = /lease (\S+)/.exec(await ctl.prints("lease", "grant", "6000"))?.[1] ?? "";
  await addUsers(ctl); // etcd 3.4 records auth changes as applied only at the next put
  await ctl.prints(ROOT, "put", `--lease=${lease}`, "leased", "x");
  await ctl.prints(
    ROOT,
    "lease",
    "revoke",
    /lease (\S+)/.exec(await ctl.prints(ROOT, "lease", "grant", "6000"))?.[1] ?? "",
  );
  return { lease };
}

/** Turns authentication on. Ann may read the keys that begin with "key", and write "new". */
async function addUsers(ctl: Etcdctl): Promise<void> {
  const commands = [
    ...["user add root:first", "user grant-role root root", "user add ann:second", "role add reader"],
    ...["role grant-permission --prefix reader read key", "role grant-permission reader write new"],
    ...["user grant-role ann reader", "auth enable"],
  ];
  for (const command of commands) await ctl.prints(...command.split(" "));
}

async function assertUsersHold(ctl: Etcdctl): Promise<void> {
  assert.match(await ctl.fails("get", "key1"), /user name is empty/);
  assert.match(await ctl.fails("--user=ann:first", "get", "key1"), /authentication failed/);
  assert.deepEqual(await ctl.lines(ANN, "get", "--keys-only", "key1"), ["key1"]);
  assert.match(await ctl.fails(ANN, "put", "key1", "x"), /permission denied/);
  assert.match(await ctl.fails(ANN, "get", "changed"), /permission denied/);
}

const hashOf = async (ctl: Etcdctl): Promise<string> =>
  (await ctl.prints(ROOT, "endpoint", "hashkv")).split(", ")[1] ?? "";

test("Keelson opens a single-member etcd directory with its keys, history, leases, users and IDs", {
  skip,
}, async () => {
  const cluster = await Cluster.start({ product: "etcd", flags: ["--bcrypt-cost=4"] });
  const successor = asKeelson(cluster.member(0));
  try {
    const ctl = new Etcdctl(cluster);
    const { lease } = await fill(cluster.endpoints);
    const hash = await hashOf(ctl);
    const [id] = (await ctl.prints(ROOT, "member", "list")).split(",");
    const { header } = JSON.parse(await ctl.prints(ROOT, "get", "changed", "-w=json")) as {
      header: { revision: number };
    };
    const role = await ctl.prints(ROOT, "role", "get", "reader");
    await cluster.member(0).stop();

    successor.start();
    await successor.ready();
    await assertUsersHold(ctl);
    assert.equal(await ctl.prints(ROOT, "role", "get", "reader"), role);
    assert.equal(await hashOf(ctl), hash);
    assert.match(await ctl.prints(ROOT, "member", "list"), new RegExp(`^${id}, started, m1, `));
    assert.equal(await ctl.prints(ROOT, "get", "changed", `--rev=${header.revision - 3}`), "changed\n2\n");
    assert.match(await ctl.prints(ROOT, "lease", "timetolive", "--keys", lease), /attached keys\(\[leased\]\)/);
    await using client = new Client({
      endpoints: [cluster.endpoints],
      credentials: { user: "ann", password: "second" },
    });
    assert.equal((await client.put("new", "key")).header.revision, header.revision + 1);
    await successor.stop();
    successor.start();
    await successor.ready();
    assert.equal(await ctl.prints(ROOT, "get", "new"), "new\nkey\n");
    assert.match(await ctl.fails("get", "new"), /user name is empty/);
  } finally {
    await successor.kill();
    await cluster.stop();
  }
});

test("an etcd directory whose last writes are only in the WAL is rejected until etcd has applied them", {
  skip,
}, async () => {
  const flags = ["--backend-batch-interval=1h", "--backend-batch-limit=1000000"];
  const cluster = await Cluster.start({ product: "etcd", flags });
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  const successor = asKeelson(member);
  try {
    const ctl = new Etcdctl(cluster);
    await ctl.prints("put", "last", "write");
    await member.kill();
    const { status, stderr } = await runKeelson(["serve", ...member.flags]);
    assert.equal(status, 2);
    assert.match(
      stderr,
      /its last writes are only in its log\. Start etcd with it, put a key \(etcdctl put\), stop it with SIGTERM, and try again/,
    );
    assert.equal(existsSync(path.join(cluster.directory, "m1/member/identity.json")), false);
    member.start();
    await member.ready();
    await ctl.prints("put", "another", "write"); // makes etcd save its applied index in the backend
    await member.stop();
    successor.start();
    await successor.ready();
    assert.equal(await ctl.prints("get", "last"), "last\nwrite\n");
  } finally {
    await successor.kill();
    await cluster.stop();
  }
});

test("Keelson starts from three directories restored by etcdctl, but rejects the original member directories", {
  skip,
}, async () => {
  const directory = temporaryDirectory();
  const old = await Cluster.start({ product: "etcd", size: 3, flags: ["--bcrypt-cost=4"] });
  const cluster = await Cluster.create({ product: "keelson", size: 3 });
  try {
    await fill(old.member(0).clientUrl);
    const hash = await hashOf(new Etcdctl(old.member(0).clientUrl));
    const backup = path.join(directory, "backup.db");
    await new Etcdctl(old.member(1).clientUrl).prints(ROOT, "snapshot", "save", backup);
    await Promise.all(old.members.map((member) => member.stop()));
    const refused = await runKeelson(["serve", ...old.member(0).flags]);
    assert.match(refused.stderr, /it is one of 3 members\. Stop them all, and restore each from the one directory/);

    for (const { flags } of cluster.members) {
      const wanted = flags.flatMap((flag, at) =>
        /^--(name|data-dir|initial-(cluster|cluster-token|advertise-peer-urls))$/.test(flag)
          ? [flag, flags[at + 1] ?? ""]
          : [],
      );
      await new Etcdctl(cluster).prints("snapshot", "restore", backup, ...wanted);
    }
    const [first, second, third] = cluster.members;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    for (const member of [first, second]) member.start();
    await Promise.all([first.ready(), second.ready()]);
    assert.equal(await hashOf(new Etcdctl(first.clientUrl)), hash);
    await using client = new Client({ endpoints: [first.clientUrl], credentials: { user: "root", password: "first" } });
    await client.put("before", "the third");
    third.start();
    await third.ready();
    await assertUsersHold(new Etcdctl(third.clientUrl));
    assert.equal(await new Etcdctl(third.clientUrl).prints(ROOT, "get", "before"), "before\nthe third\n");
    assert.equal((await client.cluster.members()).length, 3);
    assert.equal((await client.getKey("key1999"))?.value.length, 500);
  } finally {
    await Promise.all([old.stop(), cluster.stop()]);
  }
});

test("Keelson opens an etcd directory without its .snap files and its first WAL segment", { skip }, async (t) => {
  await using cluster = await Cluster.start({ product: "etcd", flags: ["--snapshot-count=5"] });
  const etcd = cluster.member(0);
  const filesOf = (pattern: string): string[] => globSync(path.join(etcd.dataDir, "member", pattern)).sort();
  {
    await using client = new Client({ endpoints: [cluster.endpoints], requestTimeoutMs: 60_000 });
    // A deletion of a long key fills the log, but not the store.
    while (filesOf("wal/*.wal").length < 2) await client.delete("x".repeat(1_300_000));
    for (let count = 1; count <= 10; count++) await client.put("k", `${count}`);
  }
  await etcd.stop();
  for (const file of [...filesOf("wal/*.wal").slice(0, 1), ...filesOf("snap/*.snap")]) rmSync(file);
  const successor = asKeelson(etcd);
  t.after(() => successor.kill());
  successor.start();
  await successor.ready();
  assert.equal(await new Etcdctl(cluster).prints("get", "k"), "k\n10\n");
  await successor.stop();
});

test("opening an etcd directory ignores membership changes that etcd rejected", { skip }, async () => {
  await using cluster = await Cluster.start({ product: "etcd" });
  const ctl = new Etcdctl(cluster);
  const [, , , peerUrl] = (await ctl.prints("member", "list")).split(", ");
  await ctl.fails("member", "add", "before", `--peer-urls=${peerUrl}`);
  await ctl.prints("put", "key", "value");
  await ctl.fails("member", "add", "after", `--peer-urls=${peerUrl}`);
  await ctl.fails("member", "update", "1234", "--peer-urls=http://127.0.0.1:1");
  await cluster.member(0).stop();
  const successor = asKeelson(cluster.member(0));
  try {
    successor.start();
    await successor.ready();
    assert.deepEqual(await ctl.lines("get", "key"), ["key", "value"]);
  } finally {
    await successor.stop();
  }
});
