// `kv.json`, `list` and `increment`.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValue } from "../../../src/client/index.ts";
import type { Backend } from "./testbed.ts";

export function portableEverydayTests(start: () => Promise<Backend>): void {
  test("list reads all pages at the revision of the first, and throws if that is compacted", async () => {
    await using backend = await start();
    const client = backend.client();
    const numbers = Array.from({ length: 70 }, (_, at) => 100 + at);
    await Promise.all([client.put("list0", "outside"), ...numbers.map((n) => client.put(`list/${n}`, `${n}`))]);
    const [listing, overtaken] = [client.list("list/"), client.list("list/")];
    await Promise.all([listing.next(), overtaken.next()]);
    await client.delete("list/", { prefix: true });
    const { header } = await client.put("list/999", "no JSON");
    assert.deepEqual(await valuesOf(listing), numbers.slice(1));
    await client.compact(header.revision);
    await assert.rejects(valuesOf(overtaken), { code: "out-of-range" });
    const values = valuesOf(client.list("list/"));
    await assert.rejects(values, /^SyntaxError: the value of "list\/999" is not JSON/);
  });

  test("concurrent increments return distinct values, and only the first increment sets the TTL", async () => {
    await using backend = await start();
    const [client, other] = [backend.client(), backend.client()];
    assert.equal(await client.increment("hits", { by: -1, ttlSeconds: 500 }), -1);
    const calls = Array.from({ length: 10 }, (_, at) =>
      (at % 2 ? client : other).increment("hits", { ttlSeconds: 900 }),
    );
    assert.deepEqual((await Promise.all(calls)).sort(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    const lease = (await client.getKey("hits"))?.lease ?? 0n;
    assert.equal((await client.leaseTime(lease)).grantedTtlSeconds, 500);
    await client.revokeLease(lease);
    assert.equal(await client.increment("hits"), 1);
  });

  test("withExpiry returns the counter's expiry time, which later increments do not extend", async () => {
    await using backend = await start();
    const client = backend.client();
    const beganMs = Date.now();
    await client.put("held", "0", { lease: await client.grantLease(500) });
    await client.increment("window", { by: 0, ttlSeconds: 500 });
    for (const key of ["held", "window"]) {
      const { value, expiresAt } = await client.increment(key, { ttlSeconds: 900, withExpiry: true });
      const startMs = Number(expiresAt) - 500_000;
      assert.equal(value, 1);
      assert.ok(beganMs - 5 <= startMs && startMs <= Date.now() + 5, `${key}: ${startMs - beganMs}`);
    }
    assert.deepEqual(await client.increment("plain", { withExpiry: true }), { value: 1, expiresAt: undefined });
    assert.equal(await client.increment("plain", { withExpiry: false }), 2);
  });

  test("increment rejects non-integer values and unsafe results without writing", async () => {
    await using backend = await start();
    const client = backend.client();
    await assert.rejects(client.increment("n", { by: 0.5 }), /by must be a safe integer/);
    for (const value of ["", "1.5", "0x10", " 1", `${Number.MAX_SAFE_INTEGER}`]) {
      await client.put("n", value);
      await assert.rejects(client.increment("n"), value.length > 10 ? RangeError : TypeError);
      assert.equal((await client.getKey("n"))?.text, value);
    }
  });
}

async function valuesOf(kvs: AsyncIterable<KeyValue>): Promise<unknown[]> {
  const values = [];
  for await (const kv of kvs) values.push(kv.json());
  return values;
}
