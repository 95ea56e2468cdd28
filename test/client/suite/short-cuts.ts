// Puts with a TTL and locks in quick succession, which take other paths on Keelson than on etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, type Lock } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { holds } from "./once.ts";
import type { Backend } from "./testbed.ts";

export function portableShortCutTests(start: () => Promise<Backend>): void {
  test("update and a transaction give each key a lease of its own, and a conflict leaves none", async () => {
    await using backend = await start();
    const client = backend.client();
    const earlier = await client.leases();
    const updated = await client.update("ttl/a", () => "1", { ttlSeconds: 100 });
    await client.transaction(async (tx) => {
      if ((await tx.get("ttl/b")) === undefined) await client.put("ttl/b", "a conflict");
      tx.put("ttl/b", "2", { ttlSeconds: 200 });
      tx.put("ttl/c", "3", { ttlSeconds: 300 });
    });
    const leases = (await client.get("ttl/", { prefix: true })).kvs.map(({ lease }) => lease);
    const times = await Promise.all(leases.map(async (lease) => (await client.leaseTime(lease)).grantedTtlSeconds));
    assert.deepEqual([updated?.lease, times], [leases[0], [100, 200, 300]]);
    for (const lease of leases) await client.revokeLease(lease);
    assert.equal((await client.get("ttl/", { prefix: true })).count, 0);
    await eventually("no lease remains", async () => (await client.leases()).every((id) => earlier.includes(id)));
  });

  test("lock.held fits into a transaction with 127 other conditions", async () => {
    await using backend = await start();
    const client = backend.client();
    const lock = await client.lock("crowded");
    const others = Array.from({ length: 127 }, (_, at) => compare.version(`missing/${at}`, "=", 0));
    const txn = client.txn().when(lock.held, ...others);
    assert.equal((await txn.commit()).succeeded, true);
    await lock.release();
    assert.equal((await txn.commit()).succeeded, false);
  });

  test("a lock reuses the lease of a released one, which has no power over it", async () => {
    await using backend = await start();
    const client = backend.client();
    const earlier = await client.leases();
    const [released, lock] = await eventually("two locks have the same key", async () => {
      let last: Lock | undefined;
      for (let count = 0; count < 8; count++) {
        const next = await client.lock("reused");
        if (next.key === last?.key) return [last, next] as const;
        await next.release();
        last = next;
      }
      return false;
    });
    await released.release();
    assert.deepEqual([await holds(client, released.held), await holds(client, lock.held)], [false, true]);
    assert.ok(lock.revision > released.revision);
    await lock.release();
    await eventually("no lease remains", async () => (await client.leases()).every((id) => earlier.includes(id)));
  });
}
