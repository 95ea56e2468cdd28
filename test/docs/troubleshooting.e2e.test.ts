// Causes the symptoms that troubleshooting.md describes, and runs the code blocks of that page and of upgrading.md.
import assert from "node:assert/strict";
import { describe } from "node:test";
import { checkOut, LAST_RELEASE, skipWithout as skipWithoutRelease } from "../releases/releases.ts";
import { skipWithoutNamespaces } from "../support/cluster/machines.ts";
import { eventually } from "../support/eventually.ts";
import { skipWithout } from "../support/system-programs.ts";
import { assertCluster, putData, replaceC, startAll } from "./manual/operator.ts";
import { type Block, Section } from "./manual/page.ts";
import { proceduresOf } from "./manual/procedures.ts";

const { procedure, testEverySectionIsCovered } = proceduresOf(["troubleshooting", "upgrading"]);

const ID_OF_C = 0x49cc23ede3f683b9n;
const EXAMPLE_LOCK_KEY = "deploy/694d8f2ba0d5ce10";
const WITH_CURL = { skip: skipWithout("curl") };

describe("troubleshooting and upgrading", { skip: skipWithoutNamespaces(), concurrency: 2 }, () => {
  procedure(
    ["troubleshooting", "Check the cluster first"],
    async (section, site) => {
      const [a] = await site.cluster();
      const output = await a.paste(section.next());
      assert.equal(output.match(/ is healthy: /g)?.length, 3);
      assert.match(output, /LEADER/);
      assert.match(output, /linearizable_read ok/);
    },
    WITH_CURL,
  );

  procedure(
    ["troubleshooting", "The cluster has no leader"],
    async (section, site) => {
      const [a, b, c] = await site.cluster();
      await Promise.all([b, c].map(({ member }) => member.stop("SIGKILL")));
      await eventually("member a has no leader", async () =>
        (await a.machine.run("keelson endpoint status")).includes("etcdserver: no leader"),
      );
      await a.paste(section.next());
      assert.equal(await a.machine.run("keelson get data/1 --consistency s"), "data/1\none\n");
      await startAll([b, c]);
      await assertCluster([a, b, c]);
    },
    WITH_CURL,
  );

  procedure(
    ["troubleshooting", "Requests are slow, or the leader changes frequently"],
    async (section, site) => {
      const [a] = await site.cluster();
      const metrics = section.next();
      assert.match(await a.paste(metrics), /fsync_duration_seconds_count [1-9]/);
      await eventually("a round trip has been measured", async () =>
        /round_trip_time_seconds_count\S* [1-9]/.test(await a.paste(metrics)),
      );
    },
    WITH_CURL,
  );

  procedure(["troubleshooting", 'Writes fail with "database space exceeded"'], async (section, site) => {
    const hosts = await site.configured();
    const [a] = hosts;
    const flags = "--quota-backend-bytes 3000000 --auto-compaction-under-pressure=false";
    await startAll(hosts, `keelson serve --config-file /etc/keelson/member.yaml ${flags}`);
    await putData(a);
    await a.machine.run("while head -c 1000000 /dev/zero | keelson put logs/$((n += 1)); do :; done");
    await a.member.prints("NOSPACE alarm: ");
    await a.paste(section.next());
    await a.paste(section.next());
    await assertCluster(hosts);
  });

  procedure(["troubleshooting", 'Writes fail with "corrupt cluster"'], async (section, site) => {
    const [a, b, c] = await site.cluster();
    // test/server/storage/corrupt.e2e.test.ts shows that different data raises this alarm.
    const body = JSON.stringify({ action: "ACTIVATE", alarm: "CORRUPT", memberID: String(ID_OF_C) });
    const request = `fetch("http://127.0.0.1:2379/v3/maintenance/alarm", { method: "POST", body: process.argv[1] })`;
    await a.machine.run(`'${process.execPath}' -e '${request}' '${body}'`);
    await a.paste(section.next());
    await replaceC(new Section("membership", "Replace a member"), { a, c });
    await a.paste(section.next());
    await assertCluster([c, a, b]);
  });

  procedure(["troubleshooting", "A member's disk is full"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await c.stop();
    await c.machine.run("mount -o remount,size=64m /var; cat /dev/zero >/var/filler || true");
    // With compaction under pressure, the member would first reclaim the unused part of its log.
    c.start("keelson serve --config-file /etc/keelson/member.yaml --auto-compaction-under-pressure=false");
    await c.logs(section.next());
    assert.equal(await c.machine.run("keelson get data/1 --consistency s"), "data/1\none\n");
    await c.machine.run("rm /var/filler; mount -o remount,size=512m /var");
    await c.member.prints("the disk has free space again");
    await c.machine.run("until keelson endpoint health; do sleep 0.2; done");
    await assertCluster([c, a, b]);
  });

  procedure(["troubleshooting", "A distributed lock is stuck"], async (section, site) => {
    const [a, b, c] = await site.cluster();
    await a.machine.run("keelson put deploy/config replicas=3");
    const holder = b.machine.start("exec keelson lock deploy --ttl 60");
    await holder.prints('"holder":');
    const [key = "", value = ""] = holder.output.split("\n");
    const waiter = c.machine.start("exec keelson lock deploy --ttl 60 -- echo acquired");
    await eventually("the second client waits for the lock", async () => {
      const keys = await a.machine.run("keelson get --prefix deploy/ --keys-only");
      return keys.match(/deploy\//g)?.length === 3;
    });
    const withActualHolder = (block: Block): Block => ({
      ...block,
      text: block.text.replace(EXAMPLE_LOCK_KEY, key).replace(/^\{"holder":.*/m, value),
    });
    await a.paste(withActualHolder(section.next()));
    await a.paste(withActualHolder(section.next()));
    await waiter.prints("acquired");
    assert.equal(await holder.ended(), 1);
  });

  procedure(["troubleshooting", "The outcome of a write is unknown"], async (section, site) => {
    const [a] = await site.cluster();
    const write = section.next();
    assert.match(await a.paste(write), /^SUCCESS\n/);
    assert.match(await a.paste(write), /^FAILURE\n+orders\/42\npaid\n/);
  });

  procedure(
    ["upgrading", "Perform a rolling upgrade"],
    async (section, site) => {
      const release = checkOut(LAST_RELEASE);
      const hosts = await site.configured();
      await startAll(hosts, `'${release}/bin/keelson' serve --config-file /etc/keelson/member.yaml`);
      await putData(hosts[0]);
      assert.match(await hosts[0].paste(section.next()), /Snapshot saved at before-upgrade\.db/);
      const checkVersion = section.next();
      const checkHealth = section.next();
      for (const host of hosts) {
        await host.stop();
        await host.paste(checkVersion);
        await startAll([host]);
        await host.paste(checkHealth);
      }
      await assertCluster(hosts);
    },
    { skip: skipWithoutRelease(LAST_RELEASE) },
  );

  testEverySectionIsCovered();
});
