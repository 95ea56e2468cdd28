// The tests that need nothing but clients. ../processes/cluster.e2e.test.ts also runs them against processes of Keelson
// and of etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { compare, op, RpcError } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { portableElectTests } from "./elect.ts";
import { portableEverydayTests } from "./everyday.ts";
import { portableLimitTests } from "./limits.ts";
import { portableLiveTests } from "./live.ts";
import { portableLockNameTests } from "./lock-names.ts";
import { portableOnceTests } from "./once.ts";
import { portableShortCutTests } from "./short-cuts.ts";
import type { Backend } from "./testbed.ts";

export function portableTests(start: () => Promise<Backend>): void {
  test("the client puts, gets and deletes keys and ranges, and commits transactions", async () => {
    await using backend = await start();
    const client = backend.client();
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

  test("a lock has at most one holder, and each contender gets it", async () => {
    await using backend = await start();
    const client = backend.client();
    let holders = 0;
    const revisions: number[] = [];
    const contend = async (): Promise<void> => {
      await using other = backend.client();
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

  test("a cancelled wait for a lock leaves no queue entry behind", async () => {
    await using backend = await start();
    const client = backend.client();
    await using held = await client.lock("given-up");
    await assert.rejects(client.lock("given-up", { signal: AbortSignal.timeout(300) }), { name: "TimeoutError" });
    // The call does not wait until its entry is gone.
    await eventually(
      "the waiter has left the queue",
      async () => (await client.get("given-up/", { prefix: true })).count === 1,
    );
    assert.equal(held.lost.aborted, false);
  });

  test("an election changes its leader, and an observer sees that", async () => {
    await using backend = await start();
    const client = backend.client();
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

  test("a lease that is revoked by another call is lost, and its keys with it", async () => {
    await using backend = await start();
    const client = backend.client();
    const lease = await client.lease(3);
    await client.put("leased", "v", { lease: lease.id });
    await client.revokeLease(lease.id);
    const reason = await new Promise((resolve) => {
      lease.lost.addEventListener("abort", () => resolve(lease.lost.reason), { once: true });
    });
    assert.ok(reason instanceof RpcError && reason.code === "not-found");
    assert.equal(await client.getKey("leased"), undefined);
  });

  test("responses and watch events of several megabytes arrive intact", async () => {
    await using backend = await start();
    const client = backend.client();
    const values = Array.from({ length: 5 }, (_, at) => Buffer.alloc(1_000_000, `${at}, and so on; `));
    await using watcher = client.watch("large/", { prefix: true, prevKv: true });
    await watcher.ready();
    for (const [at, value] of values.entries()) await client.put(`large/${at}`, value);
    const { kvs } = await client.get("large/", { prefix: true });
    assert.ok(Buffer.concat(kvs.map(({ value }) => value)).equals(Buffer.concat(values)));
    await client.delete("large/", { prefix: true }); // one change of 5 MB, which servers send in fragments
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

  portableLimitTests(start);
  portableLockNameTests(start);
  portableOnceTests(start);
  portableShortCutTests(start);
  portableEverydayTests(start);
  portableElectTests(start);
  portableLiveTests(start);
}
