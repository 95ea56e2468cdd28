// Tests puts with a TTL and locks, which use fewer requests on Keelson than on etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import type { Backend } from "./testbed.ts";

export function portableShortCutTests(start: () => Promise<Backend>): void {
  test("update and transaction give each key with a TTL its own lease, and a conflict leaks no lease", async () => {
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

  test("locks acquired in quick succession have distinct keys, and each release revokes its lease", async () => {
    await using backend = await start();
    const client = backend.client();
    const keys = new Set<string>();
    for (let count = 0; count < 8; count++) {
      await client.lock("quick", async ({ key }) => {
        keys.add(key);
        await client.put("quick-marker", "", { lease: (await client.getKey(key))?.lease });
      });
      assert.equal(await client.getKey("quick-marker"), undefined);
    }
    assert.equal(keys.size, 8);
  });

  test("revoking the previous value's lease does not delete a key that was put again with a TTL", async () => {
    await using backend = await start();
    const client = backend.client();
    await client.put("login", "first", { ttlSeconds: 100 });
    const { prevKv } = await client.put("login", "second", { ttlSeconds: 100, prevKv: true });
    await client.revokeLease(prevKv?.lease ?? 0n);
    assert.equal((await client.getKey("login"))?.text, "second");
  });
}
