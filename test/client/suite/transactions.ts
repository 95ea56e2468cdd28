// Concurrent changes of the same keys, with `update` and `transaction`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { op } from "../../../src/client/index.ts";
import { Testbed, type Transport } from "./testbed.ts";

const WORKERS = 20;

export function transactionTests(transport: Transport): void {
  test("concurrent updates from 20 clients lose no increment and need few retries", async () => {
    await using testbed = await Testbed.start(transport);
    let tries = 0;
    await Promise.all(
      Array.from({ length: WORKERS }, async () => {
        const client = testbed.client();
        for (let step = 0; step < 5; step++) {
          await client.update("n", (kv) => {
            tries++;
            return String(Number(kv?.text ?? 0) + 1);
          });
        }
      }),
    );
    const client = testbed.client();
    assert.equal((await client.getKey("n"))?.text, "100");
    assert.ok(tries < 500, `${tries} tries`); // without pauses there are about 900
  });

  test("workers of one client that update one key never conflict", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    let tries = 0;
    const step = () =>
      client.update("n", (kv) => {
        tries++;
        return String(Number(kv?.text ?? 0) + 1);
      });
    await Promise.all(Array.from({ length: 50 }, step));
    assert.deepEqual([(await client.getKey("n"))?.text, tries], ["50", 50]);
  });

  test("a queued update that is cancelled ends immediately, and later ones keep waiting", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const first = Promise.withResolvers<string>();
    const order: string[] = [];
    const updates = [
      client.update("k", () => first.promise),
      client.update("k", () => assert.fail("it was cancelled"), { signal: AbortSignal.timeout(20) }),
      client.update("k", (kv) => {
        order.push(kv?.text ?? "nothing");
        return "last";
      }),
    ] as const;
    await assert.rejects(updates[1], { code: "cancelled" });
    await client.get("k");
    assert.deepEqual(order, []);
    first.resolve("first");
    await Promise.all([updates[0], updates[2]]);
    assert.deepEqual(order, ["first"]);
  });

  test("an update keeps the key's lease, may leave the key unchanged, and returns its resulting state", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    await using lease = await client.lease(60);
    await client.put("k", "1", { lease: lease.id });
    const updated = await client.update("k", (kv) => `${kv?.text}2`);
    assert.deepEqual(updated, await client.getKey("k"));
    assert.deepEqual([updated?.text, updated?.lease, updated?.version], ["12", lease.id, 2]);
    assert.equal(await client.update("absent", () => undefined), undefined);
    assert.equal(
      (await client.update("new", async () => "1"))?.createRevision,
      (await client.getKey("new"))?.createRevision,
    );
  });

  test("a transaction sees one revision, and runs again when something that it read has changed", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const other = testbed.client();
    await client.put("from", "10");
    await client.put("to", "0");
    const seen: string[] = [];
    await client.transaction(async (tx) => {
      const from = Number(await tx.getText("from"));
      if (seen.length === 0) await other.txn().do(op.put("from", "9"), op.put("to", "1")).commit();
      const to = Number(await tx.getText("to"));
      seen.push(`${from}+${to}`);
      tx.put("from", String(from - 5));
      tx.put("to", String(to + 5));
      assert.equal(await tx.getText("to"), String(to + 5));
      tx.delete("absent");
    });
    assert.deepEqual(seen, ["10+0", "9+1"]);
    assert.deepEqual([(await client.getKey("from"))?.text, (await client.getKey("to"))?.text], ["4", "6"]);
  });

  test("a transaction keeps the revision of its first read, and also checks the keys that it doesn't write", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const keys = ["a", "b", "c"];
    const putAll = (value: string) =>
      client
        .txn()
        .do(...keys.map((key) => op.put(key, value)))
        .commit();
    await putAll("1");
    const seen: string[] = [];
    await client.transaction(async (tx) => {
      const first = await tx.getText("a");
      if (seen.length === 0) await putAll("2");
      seen.push(`${first}${await tx.getText("b")}${await tx.getText("c")}`);
      tx.put("result", "");
    });
    assert.deepEqual(seen, ["111", "222"]);
  });
}
