// The client against clusters of three real members, ours and etcd's, some of which are killed.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client, compare, IndeterminateError, op, RpcError } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { skipWithout } from "../../support/system-programs.ts";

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

  test("keys, ranges and transactions", async () => {
    const first = await client.put("kv/a", "1");
    const second = await client.put("kv/b", Uint8Array.of(0xff, 0x00));
    assert.equal(second.header.revision, first.header.revision + 1);
    assert.equal((await client.put("kv/a", "2", { prevKv: true })).prevKv?.text, "1");
    const { kvs, count } = await client.get("kv/", { prefix: true, sortBy: "mod", order: "descend" });
    assert.deepEqual([kvs.map(({ keyText }) => keyText), count], [["kv/a", "kv/b"], 2]);
    assert.deepEqual([...(kvs[1]?.value ?? [])], [0xff, 0x00]);
    assert.deepEqual([kvs[0]?.version, kvs[0]?.createRevision], [2, first.header.revision]);
    assert.equal(await client.getKey("kv/absent"), undefined);
    assert.equal((await client.get("kv/a", { revision: first.header.revision })).kvs[0]?.text, "1");
    const txn = await client
      .txn()
      .when(compare.value("kv/a", "=", "2"), compare.version("kv/", ">", 0, { prefix: true }))
      .do(op.put("kv/c", "3"), op.get("kv/c"), op.txn({ otherwise: [], do: [op.delete("kv/b")] }))
      .otherwise(op.get("kv/a"))
      .commit();
    assert.deepEqual([txn.succeeded, txn.responses.map(({ type }) => type)], [true, ["put", "get", "txn"]]);
    assert.deepEqual(
      (await client.delete("kv/", { prefix: true, prevKv: true })).prevKvs.map(({ text }) => text),
      ["2", "3"],
    );
    await assert.rejects(client.get("k", { revision: 1e9 }), (error) => {
      return error instanceof RpcError && error.code === "out-of-range";
    });
  });

  test("at most one at a time holds a lock, and each gets it", async () => {
    let holders = 0;
    const revisions: number[] = [];
    const contend = async (): Promise<void> => {
      await using other = new Client({ endpoints: cluster.endpoints.split(",") });
      await using lock = await other.lock("lock", { ttlSeconds: 10 });
      holders += 1;
      assert.equal(holders, 1);
      revisions.push(lock.revision);
      await delay(20);
      holders -= 1;
    };
    await Promise.all(Array.from({ length: 5 }, contend));
    assert.deepEqual(
      revisions,
      [...revisions].sort((one, next) => one - next),
      "in the order in which they came",
    );
    assert.deepEqual([(await client.get("lock/", { prefix: true })).count, await client.leases()], [0, []]);
  });

  test("who gives up waiting for a lock leaves no place behind", async () => {
    await using held = await client.lock("given-up");
    await assert.rejects(client.lock("given-up", { signal: AbortSignal.timeout(300) }), { name: "TimeoutError" });
    // The call does not wait until its place is gone.
    await eventually(
      "the waiter has left the queue",
      async () => (await client.get("given-up/", { prefix: true })).count === 1,
    );
    assert.equal(held.lost.aborted, false);
  });

  test("an election hands over, and all can see it", async () => {
    const end = new AbortController();
    const seen: string[] = [];
    const observing = (async () => {
      for await (const leader of client.observe("election", { signal: end.signal })) seen.push(leader.text);
    })();
    const first = await client.campaign("election", "first");
    assert.equal((await client.leader("election"))?.text, "first");
    await first.proclaim("first, again");
    const second = client.campaign("election", "second");
    await eventually("the new value is observed", () => seen.at(-1) === "first, again");
    await first.resign();
    const leading = await second;
    await eventually("the second leader is observed", () => seen.at(-1) === "second"); // etcd leaves out a leader that has resigned by then
    await leading.resign();
    end.abort();
    await observing;
    assert.equal(await client.leader("election"), undefined);
    await assert.rejects(first.proclaim("too late"), { code: "failed-precondition" });
  });

  test("a lease that is revoked by others is lost, and its keys with it", async () => {
    const lease = await client.lease(3);
    await client.put("leased", "v", { lease: lease.id });
    await client.revokeLease(lease.id);
    const reason = await new Promise((resolve) => {
      lease.lost.addEventListener("abort", () => resolve(lease.lost.reason), { once: true });
    });
    assert.ok(reason instanceof RpcError && reason.code === "not-found");
    assert.equal(await client.getKey("leased"), undefined);
  });

  test("watchers live through the death of each member in turn: every event once, in order", async () => {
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

  test("answers and events of several megabytes come whole", async () => {
    const values = Array.from({ length: 5 }, (_, at) => Buffer.alloc(1_000_000, `${at}, and so on; `));
    await using watcher = client.watch("large/", { prefix: true, prevKv: true });
    await watcher.ready();
    for (const [at, value] of values.entries()) await client.put(`large/${at}`, value);
    const { kvs } = await client.get("large/", { prefix: true });
    assert.ok(Buffer.concat(kvs.map(({ value }) => value)).equals(Buffer.concat(values)));
    await client.delete("large/", { prefix: true }); // one change of 5 MB, which servers send in pieces
    const changes: (readonly string[])[] = [];
    for await (const { events } of watcher) {
      changes.push(events.map(({ type, kv }) => `${type} ${kv.keyText}`));
      for (const { type, kv, prevKv } of events) {
        const value = values[Number(kv.keyText.slice("large/".length))];
        assert.ok(value?.equals((type === "put" ? kv : prevKv)?.value ?? Buffer.alloc(0)), `${type} ${kv.keyText}`);
      }
      if (changes.flat().length === 10) break;
    }
    assert.equal(changes.at(-1)?.length, 5, "the events of one revision come together");
  });

  test("a cluster that restarts as a whole: calls, watches, leases and waits for locks go on", async () => {
    await using watcher = client.watch("restart");
    await watcher.ready();
    await using lease = await client.lease(300); // a busy machine takes its time to restart them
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
