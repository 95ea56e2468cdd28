// Checks that Keelson and etcd can restore each other's backups.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess, Product } from "../../support/cluster/member-process.ts";
import { runKeelson } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { Etcdctl } from "./etcdctl.ts";

const KEYS = 5000;

/** The clusters and backup files of one test. Disposing this object stops the clusters. */
class Backups implements AsyncDisposable {
  readonly #directory = temporaryDirectory();
  readonly #open: Cluster[] = [];

  async start(): Promise<Cluster> {
    const cluster = await Cluster.start({ product: "keelson" });
    this.#open.push(cluster);
    return cluster;
  }

  file(name: string): string {
    return path.join(this.#directory, name);
  }

  /** Restores `file` into a single-member cluster and starts it. */
  async restored(product: Product, file: string): Promise<Etcdctl> {
    const cluster = await Cluster.create({ product });
    this.#open.push(cluster);
    const member = cluster.member(0);
    await restore(product, { file, member });
    member.start();
    await member.ready();
    return new Etcdctl(cluster);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cluster of this.#open) await cluster.stop();
  }
}

test("etcd and Keelson restore each other's backups with the same KV hash", {
  skip: skipWithout("etcd", "etcdctl"),
}, async () => {
  await using backups = new Backups();
  const ours = await backups.start();
  const ctl = new Etcdctl(ours);
  await fill(ours.endpoints);
  const hash = await hashOf(ctl);
  const file = backups.file("ours.db");
  await ctl.prints("snapshot", "save", file);
  const status: unknown = JSON.parse(await ctl.prints("snapshot", "status", file, "-w=json"));
  const { revision, totalKey } = status as { readonly revision: number; readonly totalKey: number };
  assert.ok(revision > KEYS / 100 && totalKey >= KEYS, JSON.stringify(status));

  const etcd = await backups.restored("etcd", file);
  assert.equal(await hashOf(etcd), hash);
  assert.match(await etcd.prints("lease", "list"), /found 1 leases/);
  await etcd.prints("put", "by", "etcd");
  const theirs = backups.file("theirs.db");
  await etcd.prints("snapshot", "save", theirs);
  const theirHash = await hashOf(etcd);

  const again = await backups.restored("keelson", theirs);
  assert.equal(await hashOf(again), theirHash);
  assert.equal(await again.prints("get", "by"), "by\netcd\n");
  assert.equal(await again.prints("get", "leased"), "leased\nx\n");
  assert.match(await again.prints("lease", "list"), /found 1 leases/);
});

test("users, roles and passwords survive a backup and restore from Keelson to etcd and back", {
  skip: skipWithout("etcd", "etcdctl"),
}, async () => {
  await using backups = new Backups();
  const ctl = new Etcdctl(await backups.start());
  const root = "--user=root:secret";
  await ctl.prints("user", "add", "root:secret");
  await ctl.prints("user", "grant-role", "root", "root");
  await ctl.prints("user", "add", "ann:ann's");
  await ctl.prints("user", "add", "certificate", "--no-password");
  await ctl.prints("role", "add", "app");
  await ctl.prints("role", "grant-permission", "app", "readwrite", "--prefix", "app/");
  await ctl.prints("user", "grant-role", "ann", "app");
  await ctl.prints("put", "app/key", "1");
  await ctl.prints("auth", "enable");
  let file = backups.file("keelson.db");
  await ctl.prints(root, "snapshot", "save", file);
  for (const product of ["etcd", "keelson"] as const) {
    const restored = await backups.restored(product, file);
    assert.equal(await restored.prints("--user=ann:ann's", "get", "app/key"), "app/key\n1\n", product);
    await assert.rejects(restored.prints("get", "app/key"), /user name is empty/, product);
    await assert.rejects(restored.prints("--user=ann:ann's", "get", "other"), /permission denied/, product);
    assert.equal(await restored.prints(root, "user", "list"), "ann\ncertificate\nroot\n", product);
    assert.match(await restored.prints(root, "role", "get", "app"), /prefix app\//, product);
    file = backups.file(`${product}.db`);
    await restored.prints(root, "snapshot", "save", file);
  }
});

/** Writes enough keys for several levels of branch pages in the backup, plus a lease, a deletion and a compaction. */
async function fill(endpoint: string): Promise<void> {
  await using client = new Client({ endpoints: [endpoint] });
  for (let from = 0; from < KEYS; from += 100) {
    const puts = Array.from({ length: 100 }, (_, at) => client.put(`key${from + at}`, "x".repeat(1000)));
    await Promise.all(puts);
  }
  const ctl = new Etcdctl(endpoint);
  const lease = /lease (\S+)/.exec(await ctl.prints("lease", "grant", "6000"))?.[1] ?? "";
  await ctl.prints("put", `--lease=${lease}`, "leased", "x");
  await ctl.prints("del", "key7");
  await ctl.prints("compaction", "--physical", "100");
}

async function hashOf(ctl: Etcdctl): Promise<string> {
  return (await ctl.prints("endpoint", "hashkv")).split(", ")[1] ?? "";
}

async function restore(
  product: Product,
  { file, member }: { readonly file: string; readonly member: MemberProcess },
): Promise<void> {
  if (product === "keelson") {
    const { status, stderr } = await runKeelson(["snapshot", "restore", file, "--bump-revision=0", ...member.flags]);
    assert.equal(status, 0, stderr);
    return;
  }
  const wanted = [
    "--name",
    "--data-dir",
    "--initial-cluster",
    "--initial-cluster-token",
    "--initial-advertise-peer-urls",
  ];
  const flags = member.flags.flatMap((word, at) => (wanted.includes(word) ? [word, member.flags[at + 1] ?? ""] : []));
  await new Etcdctl(member.clientUrl).prints("snapshot", "restore", file, ...flags);
}
