// Runs every etcdctl 3.4 command, except those for authentication and snapshot files, against a three-member cluster.
import assert from "node:assert/strict";
import { statSync } from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Cluster } from "../../support/cluster/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import type { Outcome } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { Etcdctl } from "./etcdctl.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();

describe(`etcdctl against ${product}`, { skip: skipWithout("etcdctl") }, () => {
  let cluster: Cluster;
  let ctl: Etcdctl;
  const directory = temporaryDirectory();

  before(async () => {
    cluster = await Cluster.start({ product, size: 3 });
    ctl = new Etcdctl(cluster);
  });

  after(async () => {
    await cluster?.stop();
  });

  test("etcdctl put, get and del work with their flags", async () => {
    assert.equal(await ctl.prints("put", "foo", "bar"), "OK\n");
    assert.equal(await ctl.prints("put", "foo", "bar2", "--prev-kv"), "OK\nfoo\nbar\n");
    assert.equal(await ctl.prints("put", "foo1", "b1"), "OK\n");
    assert.equal((await ctl.run(["put", "foo2"], { input: "from stdin" })).stdout, "OK\n");
    assert.equal(await ctl.prints("get", "foo"), "foo\nbar2\n");
    assert.equal(await ctl.prints("get", "foo", "--consistency=s"), "foo\nbar2\n");
    assert.equal(await ctl.prints("get", "foo", "--print-value-only"), "bar2\n");
    assert.equal(await ctl.prints("get", "foo", "--hex"), "\\x66\\x6f\\x6f\n\\x62\\x61\\x72\\x32\n");
    assert.deepEqual(await ctl.lines("get", "--prefix", "foo"), ["foo", "bar2", "foo1", "b1", "foo2", "from stdin"]);
    assert.deepEqual(await ctl.lines("get", "--prefix", "foo", "--keys-only"), ["foo", "foo1", "foo2"]);
    assert.deepEqual(await ctl.lines("get", "foo", "foo2"), ["foo", "bar2", "foo1", "b1"]);
    assert.deepEqual(await ctl.lines("get", "--from-key", "foo1", "--keys-only"), ["foo1", "foo2"]);
    assert.deepEqual(await ctl.lines("get", "--prefix", "foo", "--limit=1", "--order=DESCEND", "--keys-only"), [
      "foo2",
    ]);
    assert.deepEqual(
      await ctl.lines("get", "--prefix", "foo", "--sort-by=VALUE", "--order=ASCEND", "--print-value-only"),
      ["b1", "bar2", "from stdin"],
    );
    assert.match(await ctl.prints("put", "foo", "--ignore-value", "--prev-kv"), /bar2/);
    assert.match(await ctl.fails("put", "--lease=77", "foo", "x"), /requested lease not found/);
    assert.equal(await ctl.prints("del", "foo1"), "1\n");
    assert.equal(await ctl.prints("del", "foo", "--prev-kv"), "1\nfoo\nbar2\n");
    assert.equal(await ctl.prints("del", "--prefix", "foo"), "1\n");
    assert.equal(await ctl.prints("del", "--from-key", ""), "0\n");
  });

  test("etcdctl get --rev reads an old revision until it is compacted", async () => {
    const revisionOf = async (): Promise<number> => {
      const answer: unknown = JSON.parse(await ctl.prints("get", "past", "-w=json"));
      return (answer as { readonly header: { readonly revision: number } }).header.revision;
    };
    await ctl.prints("put", "past", "one");
    const first = await revisionOf();
    await ctl.prints("put", "past", "two");
    assert.equal(await ctl.prints("get", "past", `--rev=${first}`), "past\none\n");
    assert.match(await ctl.fails("get", "past", `--rev=${first + 100}`), /required revision is a future revision/);
    const now = await revisionOf();
    assert.equal(await ctl.prints("compaction", `${now}`), `compacted revision ${now}\n`);
    assert.match(await ctl.fails("get", "past", `--rev=${first}`), /required revision has been compacted/);
    assert.match(await ctl.fails("compaction", `${now}`), /required revision has been compacted/);
    await ctl.prints("put", "past", "three");
    assert.equal(await ctl.prints("compaction", "--physical", `${now + 1}`), `compacted revision ${now + 1}\n`);
  });

  test("etcdctl txn evaluates the comparisons and runs the success or failure branch", async () => {
    await ctl.prints("put", "tx", "a");
    const yes = await ctl.run(["txn"], { input: 'value("tx") = "a"\n\nput tx b\nget tx\n\nput tx c\n\n' });
    assert.equal(yes.stdout.trim().replaceAll(/\n+/g, "\n"), "SUCCESS\nOK\ntx\nb");
    const no = await ctl.run(["txn"], { input: 'mod("tx") = "1"\n\nput tx b\n\nget tx\ndel tx\n\n' });
    assert.equal(no.stdout.trim().replaceAll(/\n+/g, "\n"), "FAILURE\ntx\nb\n1");
    const twice = await ctl.run(["txn"], { input: "\nput tx b\nput tx c\n\n\n" });
    assert.match(twice.stderr, /duplicate key given in txn request/);
  });

  test("etcdctl watch prints past and live events, and can run a command for each event", async () => {
    const first: unknown = JSON.parse(await ctl.prints("put", "w/1", "a", "-w=json"));
    const { revision } = (first as { readonly header: { readonly revision: number } }).header;
    const watch = ctl.start("watch", "--prefix", "w/", "--prev-kv", `--rev=${revision}`);
    const running = ctl.start("watch", "w/exec", "--", "sh", "-c", 'echo "ran $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY"');
    await watch.prints("PUT\nw/1\na\n");
    await ctl.prints("put", "w/1", "b");
    await watch.prints("PUT\nw/1\na\nw/1\nb\n");
    await ctl.prints("del", "w/1");
    await watch.prints(/DELETE\nw\/1\nb\nw\/1\n/);
    // The second watcher may not be registered yet, so repeat the put until it reacts.
    while (!running.stdout.includes("ran")) {
      await ctl.prints("put", "w/exec", "x");
      await running.prints("ran", { timeoutMs: 1000 }).catch(() => {});
    }
    assert.match(running.stdout, /ran "?PUT"? "?w\/exec"?/);
    watch.kill();
    running.kill();
    assert.match(await watchUntilEnd(["watch", "w/1", "--rev=1"]), /required revision has been compacted/);
  });

  async function watchUntilEnd(words: readonly string[]): Promise<string> {
    const { stdout, stderr } = await ctl.run(words, { timeoutMs: 60_000 });
    return stdout + stderr;
  }

  test("etcdctl lease grant, timetolive, list, keep-alive and revoke print the expected output", async () => {
    const granted = /^lease ([0-9a-f]+) granted with TTL\(600s\)\n$/.exec(await ctl.prints("lease", "grant", "600"));
    const lease = granted?.[1] ?? "";
    assert.notEqual(lease, "");
    await ctl.prints("put", `--lease=${lease}`, "leased", "x");
    assert.match(
      await ctl.prints("lease", "timetolive", lease, "--keys"),
      new RegExp(
        `^lease ${lease} granted with TTL\\(600s\\), remaining\\((600|59\\d)s\\), attached keys\\(\\[leased\\]\\)\n$`,
      ),
    );
    assert.match(await ctl.prints("lease", "list"), new RegExp(`^found 1 leases\n${lease}\n$`));
    assert.equal(await ctl.prints("lease", "keep-alive", "--once", lease), `lease ${lease} keepalived with TTL(600)\n`);
    const keeping = ctl.start("lease", "keep-alive", lease);
    await keeping.prints(`lease ${lease} keepalived with TTL(600)\n`);
    keeping.kill();
    assert.equal(await ctl.prints("lease", "revoke", lease), `lease ${lease} revoked\n`);
    assert.equal(await ctl.prints("get", "leased"), "");
    assert.equal(await ctl.prints("lease", "timetolive", lease), `lease ${lease} already expired\n`);
    assert.match(await ctl.fails("lease", "revoke", lease), /requested lease not found/);
    assert.match(await ctl.fails("lease", "keep-alive", "--once", lease), /requested lease not found/);
  });

  test("a lease without keep-alives expires, and its keys are deleted", async () => {
    const grant = async (ttl: number): Promise<string> =>
      /lease (\S+)/.exec(await ctl.prints("lease", "grant", `${ttl}`))?.[1] ?? "";
    const putWith = (lease: string): Promise<Outcome> => ctl.run(["put", `--lease=${lease}`, "short", "x", "-w=json"]);
    let lease = await grant(1);
    let put = await putWith(lease);
    // On a busy machine, the lease can expire before the put arrives.
    for (let ttl = 4; put.status !== 0; ttl *= 2) {
      assert.match(put.stderr, /requested lease not found/);
      lease = await grant(ttl);
      put = await putWith(lease);
    }
    const { header }: { readonly header: { readonly revision: number } } = JSON.parse(put.stdout);
    const watch = ctl.start("watch", "short", `--rev=${header.revision}`);
    await watch.prints("DELETE\nshort\n");
    watch.kill();
    assert.equal(await ctl.prints("lease", "timetolive", lease), `lease ${lease} already expired\n`);
  });

  test("etcdctl lock blocks until the current holder releases the lock", async () => {
    const holder = ctl.start("lock", "mutex");
    await holder.prints(/^mutex\/[0-9a-f]+\n/);
    const waiting = ctl.start("lock", "mutex", "--", "sh", "-c", 'echo "has $ETCD_LOCK_KEY"');
    await waiting.prints("has", { timeoutMs: 300 }).then(
      () => assert.fail("both have the lock"),
      () => {},
    );
    holder.kill("SIGINT");
    await waiting.prints(/has mutex\/[0-9a-f]+\n/);
    assert.equal(await waiting.ended(), 0);
    await holder.ended();
    assert.equal(await ctl.prints("get", "--prefix", "mutex/"), "");
  });

  test("etcdctl elect elects one leader at a time and notifies observers", async () => {
    const observer = ctl.start("elect", "-l", "election");
    const first = ctl.start("elect", "election", "one");
    await first.prints(/^election\/[0-9a-f]+\none\n/);
    await observer.prints(/election\/[0-9a-f]+\none\n/);
    const second = ctl.start("elect", "election", "two");
    first.kill("SIGINT");
    await second.prints(/^election\/[0-9a-f]+\ntwo\n/);
    await observer.prints(/two\n/);
    second.kill("SIGINT");
    observer.kill();
    await Promise.all([first.ended(), second.ended()]);
  });

  test("etcdctl endpoint health, status and hashkv report all three members", async () => {
    // etcdctl 3.4 prints the health report to stderr.
    const health = await ctl.run(["endpoint", "health", "--cluster"]);
    assert.equal(health.status, 0);
    assert.equal((health.stdout + health.stderr).match(/is healthy: successfully committed proposal/g)?.length, 3);
    const statuses: unknown = JSON.parse(await ctl.prints("endpoint", "status", "-w=json"));
    const list = statuses as readonly { readonly Status: Readonly<Record<string, unknown>> }[];
    assert.equal(list.length, 3);
    assert.equal(new Set(list.map(({ Status }) => String(Status["leader"]))).size, 1);
    for (const { Status } of list) {
      assert.match(String(Status["version"]), /^3\.\d+\.\d+$/);
      assert.ok(Number(Status["dbSize"]) > 0 && Number(Status["raftTerm"]) > 0 && Number(Status["raftIndex"]) > 0);
    }
    assert.match(await ctl.prints("endpoint", "status", "-w=table"), /IS LEADER/);
    const hashes = await ctl.lines("endpoint", "hashkv", "--cluster");
    assert.equal(hashes.length, 3);
    assert.equal(new Set(hashes.map((line) => line.split(", ")[1])).size, 1, hashes.join("\n"));
  });

  const succeedsSoon = (words: readonly string[]): Promise<string> =>
    eventually(`etcdctl ${words.join(" ")} succeeds`, () => ctl.prints(...words), { intervalMs: 200 });

  /** `member list` isn't linearizable, so every member must agree before a test relies on it. */
  async function listsThreeStarted(): Promise<void> {
    for (const { name, clientUrl } of cluster.members) {
      await eventually(`${name} lists three started members`, async () => {
        const states = (await new Etcdctl(clientUrl).lines("member", "list")).map((line) => line.split(", ")[1]);
        assert.deepEqual(states, ["started", "started", "started"]);
      });
    }
  }

  test("etcdctl can list, add, update, promote and remove members", async () => {
    await listsThreeStarted();
    const learner = await cluster.createJoiner("m4");
    // Membership changes are rejected until the members have been connected for five seconds.
    const add = ["member", "add", "m4", "--learner", `--peer-urls=${learner.peerUrl}`];
    const added = await succeedsSoon(add);
    const id = /Member\s+([0-9a-f]+) added to cluster/.exec(added)?.[1] ?? "";
    const initial = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(added)?.[1] ?? "";
    assert.match(added, /ETCD_INITIAL_CLUSTER_STATE="existing"/);
    // Update a voter, because etcd 3.4.23 turns an updated learner into a voter.
    const [voter = "", , , voterPeerUrl = ""] = (await ctl.lines("member", "list"))[0]?.split(", ") ?? [];
    assert.match(await ctl.prints("member", "update", voter, `--peer-urls=${voterPeerUrl}`), /updated in cluster/);
    assert.match(
      await ctl.fails("member", "promote", id),
      /can only promote a learner member which is in sync with leader/,
    );
    learner.addFlags("--initial-cluster", initial);
    learner.start();
    await succeedsSoon(["member", "promote", id]);
    await learner.ready();
    const fourth = new Etcdctl(learner.clientUrl);
    await ctl.prints("put", "four", "4");
    assert.equal(await fourth.prints("get", "four"), "four\n4\n");
    assert.equal((await fourth.lines("member", "list")).length, 4);
    assert.match(await ctl.prints("member", "remove", id), /removed from cluster/);
    await learner.kill();
    await listsThreeStarted();
    assert.match(await ctl.fails("member", "remove", id), /member not found/);
  });

  test("etcdctl move-leader, defrag, alarm and snapshot save succeed", async () => {
    const leader = await cluster.leader();
    const ids = (await ctl.lines("member", "list")).map((line) => line.split(", "));
    const target = ids.find(([, , name]) => name === cluster.member((leader + 1) % 3).name)?.[0] ?? "";
    assert.match(await ctl.prints("move-leader", target), /Leadership transferred from [0-9a-f]+ to [0-9a-f]+/);
    assert.equal(await cluster.leader(), (leader + 1) % 3);
    const defragmented = await ctl.run(["defrag", "--cluster"]);
    assert.equal(`${defragmented.stdout}${defragmented.stderr}`.match(/Finished defragmenting/g)?.length, 3);
    assert.equal(await ctl.prints("alarm", "list"), "");
    assert.equal(await ctl.prints("alarm", "disarm"), "");
    const file = path.join(directory, "snapshot.db");
    const single = new Etcdctl(cluster.member(0).clientUrl);
    assert.match(await single.prints("snapshot", "save", file), /Snapshot saved at/);
    assert.equal(statSync(file).size % 512, 32, "the last 32 bytes are the checksum");
  });

  test("etcdctl make-mirror copies keys to another cluster", async () => {
    const destination = await Cluster.start({ product });
    try {
      await ctl.prints("put", "mirror/1", "a");
      const mirror = ctl.start("make-mirror", "--prefix", "mirror/", destination.endpoints);
      const there = new Etcdctl(destination);
      const arrives = async (key: string, text: string): Promise<void> => {
        const deadline = performance.now() + 60_000;
        while ((await there.prints("get", key)) !== text)
          assert.ok(performance.now() < deadline, `${key} did not arrive`);
      };
      await arrives("mirror/1", "mirror/1\na\n");
      await ctl.prints("put", "mirror/2", "b");
      await arrives("mirror/2", "mirror/2\nb\n");
      await ctl.prints("del", "mirror/1");
      await arrives("mirror/1", "");
      mirror.kill();
    } finally {
      await destination.stop();
    }
  });

  test("after a NOSPACE alarm, etcdctl compaction, defrag and alarm disarm make the store writable again", async () => {
    const small = await Cluster.start({
      product,
      flags: ["--quota-backend-bytes=4194304", "--auto-compaction-retention=0"],
    });
    try {
      const smallCtl = new Etcdctl(small);
      const value = "x".repeat(1_000_000);
      let refusal = "";
      for (let written = 0; refusal === "" && written < 200; written++) {
        const { status, stderr } = await smallCtl.run(["put", "big"], { input: value });
        if (status !== 0) refusal = stderr;
      }
      assert.match(refusal, /mvcc: database space exceeded/);
      assert.match(await smallCtl.prints("alarm", "list"), /^memberID:\d+ alarm:NOSPACE/);
      assert.match(await smallCtl.fails("put", "k", "v"), /mvcc: database space exceeded/);
      const answer: unknown = JSON.parse(await smallCtl.prints("get", "big", "--keys-only", "-w=json"));
      const { revision } = (answer as { readonly header: { readonly revision: number } }).header;
      await smallCtl.prints("compaction", "--physical", `${revision}`);
      await smallCtl.prints("defrag");
      assert.match(await smallCtl.prints("alarm", "disarm"), /^memberID:\d+ alarm:NOSPACE/);
      assert.equal(await smallCtl.prints("put", "k", "v"), "OK\n");
    } finally {
      await small.stop();
    }
  });
});
