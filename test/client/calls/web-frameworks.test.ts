// Tests that the client's arguments and results work with web frameworks and their test environments.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { compare, op } from "../../../src/client/index.ts";
import { Testbed } from "../suite/testbed.ts";
import { inMemory } from "../suite/transports.ts";

test("a Uint8Array from another realm, as under jsdom, is accepted", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const [a, b] = runInNewContext("[Uint8Array.of(97), Uint8Array.of(98)]");
  await client.put(a, a);
  await client
    .txn()
    .when(compare.value(a, "=", a))
    .do(op.put(a, b))
    .commit();
  assert.equal((await client.getKey(a, { rangeEnd: b }))?.text, "b");
  assert.equal((await client.update(a, () => a))?.text, "a");
});

test("JSON.stringify writes the ids in results as decimal strings", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const json = (result: unknown) => JSON.parse(JSON.stringify(result));
  const status = await client.maintenance.status();
  assert.equal(json(status).leader, String(status.leader));
  assert.equal(json(await client.cluster.members())[0].id, String(status.leader));
  const granted = await client.grantLease(60, { id: 7n });
  assert.deepEqual(granted, { id: 7n, ttlSeconds: 60 });
  assert.deepEqual(json(granted), { id: "7", ttlSeconds: 60 });
  assert.deepEqual(json(await client.leases()), ["7"]);
});
