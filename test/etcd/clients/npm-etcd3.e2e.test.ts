// Tests keys, leases, locks, elections and watchers with the npm package etcd3.
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { Etcd3, EtcdLeaseInvalidError, EtcdLockFailedError } from "etcd3";
import { Cluster } from "../../support/cluster/cluster.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { productUnderTest } from "./product.ts";

const product = productUnderTest();
const skip = product === "etcd" ? skipWithout("etcd") : false;

describe(`npm etcd3 against ${product}`, { skip }, () => {
  let cluster: Cluster;
  let client: Etcd3;

  before(async () => {
    cluster = await Cluster.start({ product, size: 3 });
    client = new Etcd3({ hosts: [...cluster.clientUrls] });
  });

  after(async () => {
    client?.close();
    await cluster?.stop();
  });

  test("etcd3 can put, get, list, count and delete keys", async () => {
    await client.put("a/1").value("one");
    await client.put("a/2").value(2);
    assert.equal(await client.get("a/1").string(), "one");
    assert.equal(await client.get("a/2").number(), 2);
    assert.equal(await client.get("nothing").string(), null);
    assert.deepEqual(await client.getAll().prefix("a/").strings(), { "a/1": "one", "a/2": "2" });
    assert.deepEqual(await client.getAll().prefix("a/").sort("Key", "Descend").keys(), ["a/2", "a/1"]);
    assert.equal(await client.getAll().prefix("a/").count(), 2);
    const { deleted } = await client.delete().prefix("a/");
    assert.equal(Number(deleted), 2);
    assert.deepEqual(await client.getAll().prefix("a/").keys(), []);
  });

  test("etcd3's conditional transactions and software transactional memory work", async () => {
    const put = async (): Promise<boolean> => {
      const { succeeded } = await client
        .if("t", "Create", "==", 0)
        .then(client.put("t").value("x"))
        .else(client.get("t"))
        .commit();
      return succeeded;
    };
    assert.deepEqual([await put(), await put()], [true, false]);
    const stm = await client.stm().transact(async (transaction) => {
      const value = await transaction.get("t").string();
      await transaction.put("t").value(`${value}y`);
      return value;
    });
    assert.equal(stm, "x");
    assert.equal(await client.get("t").string(), "xy");
  });

  test("etcd3 can renew a lease, and revoking the lease deletes its keys", async () => {
    const lease = client.lease(600);
    await lease.put("leased").value("x");
    const alive = once(lease, "keepaliveSucceeded");
    await lease.keepaliveOnce();
    await Promise.race([alive, Promise.resolve()]);
    assert.equal(await client.get("leased").string(), "x");
    await lease.revoke();
    assert.equal(await client.get("leased").string(), null);
    await assert.rejects(lease.keepaliveOnce(), EtcdLeaseInvalidError);
  });

  test("an etcd3 lock cannot be acquired while it is held", async () => {
    const lock = await client.lock("mutex").acquire();
    await assert.rejects(client.lock("mutex").acquire(), EtcdLockFailedError);
    await lock.release();
    assert.equal(await client.lock("mutex").do(async () => "inside"), "inside");
  });

  test("in an etcd3 election, the next candidate is elected when the leader resigns", async () => {
    const election = client.election("vote", 5);
    const first = election.campaign("one");
    await once(first, "elected");
    assert.equal(await election.leader(), "one");
    const observer = await election.observe();
    const second = client.election("vote", 5).campaign("two");
    const elected = once(second, "elected");
    const changed = new Promise<string>((resolve) => {
      observer.on("change", (value) => {
        if (value === "two") resolve(value);
      });
    });
    await first.resign();
    await elected;
    assert.equal(await changed, "two");
    await observer.cancel();
    await second.resign();
  });

  test("an etcd3 watcher receives past and live events in order", async () => {
    const { header } = await client.put("w/0").value("0");
    const watcher = await client.watch().prefix("w/").startRevision(header.revision).create();
    const seen: string[] = [];
    const all = new Promise<void>((resolve) => {
      watcher.on("put", ({ key, value }) => seen.push(`${key}=${value}`));
      watcher.on("delete", ({ key }) => {
        seen.push(`${key} deleted`);
        resolve();
      });
    });
    for (const number of [1, 2, 3]) await client.put(`w/${number}`).value(String(number));
    await client.delete().key("w/1");
    await all;
    assert.deepEqual(seen, ["w/0=0", "w/1=1", "w/2=2", "w/3=3", "w/1 deleted"]);
    await watcher.cancel();
  });

  test("etcd3 can write to the surviving members after the leader is killed", async () => {
    const leader = await cluster.leader();
    await cluster.member(leader).kill();
    const survivors = new Etcd3({
      hosts: cluster.members.filter((_, index) => index !== leader).map(({ clientUrl }) => clientUrl),
    });
    await cluster.leader();
    await survivors.put("after").value("the kill");
    assert.equal(await survivors.get("after").string(), "the kill");
    survivors.close();
    cluster.member(leader).start();
    await cluster.member(leader).ready();
  });
});
