// The client against clusters of three real members, ours and etcd's, some of which are killed.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client, IndeterminateError, RpcError } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { skipWithout } from "../../support/system-programs.ts";
import { portableTests } from "../suite/portable.ts";

for (const product of PRODUCTS)
  describe(`the client with ${product}`, { skip: product === "etcd" && skipWithout("etcd") }, () => testsWith(product));

function testsWith(product: Product): void {
  let cluster: Cluster;
  let client: Client;

  before(async () => {
    cluster = await Cluster.start({ product, size: 3 });
    client = new Client({ endpoints: cluster.endpoints.split(",") });
  });

  after(async () => {
    client?.close();
    await cluster?.stop();
  });

  portableTests(async () => {
    const clients = new AsyncDisposableStack();
    return {
      client: () => clients.use(new Client({ endpoints: cluster.endpoints.split(",") })),
      [Symbol.asyncDispose]: () => clients.disposeAsync(),
    };
  });

  test("a watcher gets every event once and in order while each member is killed in turn", async () => {
    await using writer = new Client({ endpoints: [...cluster.endpoints.split(",")].reverse() });
    await using watcher = client.watch("storm/", { prefix: true });
    await watcher.ready();
    const acknowledged = new Set<string>();
    const uncertain = new Set<string>();
    let isOver = false;
    const writing = (async () => {
      for (let number = 0; !isOver; number += 1) {
        const key = `storm/${number}`;
        try {
          await writer.put(key, "v");
          acknowledged.add(key);
        } catch (error) {
          assert.ok(error instanceof RpcError, String(error));
          if (error instanceof IndeterminateError) uncertain.add(key);
        }
        await delay(5);
      }
    })();
    for (const member of cluster.members) {
      await delay(200);
      await member.kill();
      await delay(500);
      member.start();
      await member.ready();
    }
    await eventually("21 writes are acknowledged", () => acknowledged.size > 20); // a write that a dead leader had received may take seconds
    isOver = true;
    await writing;
    const told: string[] = [];
    let revision = 0;
    const last = (await client.put("storm/last", "v")).header.revision;
    for await (const { events } of watcher) {
      for (const { kv } of events) {
        assert.ok(kv.modRevision > revision, "revisions grow");
        revision = kv.modRevision;
        told.push(kv.keyText);
      }
      if (revision === last) break;
    }
    const stored = await client.get("storm/", { prefix: true, sortBy: "mod" });
    assert.deepEqual(
      told,
      stored.kvs.map(({ keyText }) => keyText),
    );
    for (const key of acknowledged) assert.ok(told.includes(key), `${key} was acknowledged`);
    for (const key of told) assert.ok(key === "storm/last" || acknowledged.has(key) || uncertain.has(key), key);
  });

  test("calls, watches, leases and lock waiters survive a restart of the whole cluster", async () => {
    await using watcher = client.watch("restart");
    await watcher.ready();
    await using lease = await client.lease(300); // the restart may be slow on a busy machine
    await client.put("leased", "v", { lease: lease.id });
    const held = await client.lock("restart-lock", { ttlSeconds: 300 });
    const waiting = client.lock("restart-lock", { ttlSeconds: 300 });
    await eventually(
      "the waiter is queued",
      async () => (await client.get("restart-lock/", { prefix: true })).count >= 2,
    );
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of cluster.members) member.start();
    await Promise.all(cluster.members.map((member) => member.ready()));
    await client.put("restart", "after");
    for await (const { events } of watcher) {
      assert.equal(events[0]?.kv.text, "after");
      break;
    }
    assert.deepEqual([held.lost.aborted, lease.lost.aborted], [false, false]);
    await held.release();
    await (await waiting).release();
    assert.equal((await client.getKey("leased"))?.lease, lease.id);
  });
}
