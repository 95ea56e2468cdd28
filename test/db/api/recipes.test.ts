// Locks and elections over gRPC.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Election, KV, Lease, Lock } from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { serveMember } from "../../support/memory-host.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { bytes, text } from "./text.ts";

async function grant(client: TestClient, ID: bigint): Promise<bigint> {
  return (await client.call(Lease, "leaseGrant", { TTL: 60n, ID })).ID;
}

test("the Lock service grants a lock in request order", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const name = bytes("lock");
  const order: string[] = [];
  const holders = [10n, 11n, 12n];
  for (const lease of holders) await grant(client, lease);
  const calls = [];
  for (const lease of holders) {
    calls.push(
      client.call(Lock, "lock", { name, lease }).then(async ({ key }) => {
        order.push(text(key));
        await client.call(Lock, "unlock", { key });
      }),
    );
    // Wait until this request is queued before sending the next request.
    for (;;) {
      const { count } = await client.call(KV, "range", { key: bytes("lock/"), rangeEnd: bytes("lock0") });
      if (count === 1n || order.length > 0) break;
    }
  }
  await Promise.all(calls);
  assert.deepEqual(order, ["lock/a", "lock/b", "lock/c"]);
});

test("Lock is idempotent for the same lease, and grants a lease if the request has none", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  await grant(client, 7n);
  const first = await client.call(Lock, "lock", { name: bytes("a"), lease: 7n });
  const second = await client.call(Lock, "lock", { name: bytes("a"), lease: 7n });
  assert.deepEqual([text(first.key), text(second.key)], ["a/7", "a/7"]);
  assert.equal(first.header?.revision, 2n);
  const { key } = await client.call(Lock, "lock", { name: bytes("b") });
  assert.match(text(key), /^b\/[0-9a-f]+$/);
  assert.deepEqual(await failureOf(client.call(Lock, "lock", { name: bytes("a"), lease: 8n })), {
    code: 2,
    details: "etcdserver: requested lease not found",
  });
});

test("a lock waiter fails when its lease is revoked, and a cancelled waiter leaves no key behind", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  for (const lease of [7n, 8n]) await grant(client, lease);
  const name = bytes("a");
  const { key } = await client.call(Lock, "lock", { name, lease: 7n });
  const late = failureOf(client.call(Lock, "lock", { name, lease: 8n }, { deadlineMs: 100 }));
  assert.equal((await late).code, 4);
  await eventually("the key of the cancelled call is deleted", async () => {
    const { kvs } = await client.call(KV, "range", { key: bytes("a/"), rangeEnd: bytes("a0") });
    assert.deepEqual(
      kvs.map((kv) => text(kv.key)),
      ["a/7"],
    );
  });
  const waiting = failureOf(client.call(Lock, "lock", { name, lease: 8n }));
  while ((await client.call(KV, "range", { key: bytes("a/8") })).count === 0n);
  await client.call(Lease, "leaseRevoke", { ID: 8n });
  await client.call(Lock, "unlock", { key });
  assert.deepEqual(await waiting, { code: 2, details: "mutex: session is expired" });
});

test("a lagging member does not grant a lock to a waiter whose lease has been revoked", async (t) => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { member } = served;
  const name = bytes("a");
  await grant(client, 7n);
  const { key } = await client.call(Lock, "lock", { name });
  const waiting = assert.rejects(client.call(Lock, "lock", { name, lease: 7n }), /mutex: session is expired/);
  while ((await client.call(KV, "range", { key: bytes("a/7") })).count === 0n);
  // The member applies the revocation only while it catches up with the leader.
  t.mock.method(member, "linearize", () => member.execute({ type: "lease-revoke", id: 7n }));
  await client.call(Lock, "unlock", { key });
  await waiting;
});

test("unlocking deletes the holder's key", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { key } = await client.call(Lock, "lock", { name: bytes("a") });
  await client.call(Lock, "unlock", { key });
  assert.equal((await client.call(KV, "range", { key })).count, 0n);
});

test("Campaign fails immediately when the candidate's lease is revoked, and the next candidate wins", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  for (const lease of [7n, 8n, 9n]) await grant(client, lease);
  const name = bytes("e");
  const campaign = (lease: bigint) => client.call(Election, "campaign", { name, lease, value: bytes("x") });
  const waits = async (key: string): Promise<void> => {
    while ((await client.call(KV, "range", { key: bytes(key) })).count === 0n);
  };
  const { leader } = await campaign(7n);
  const expired = failureOf(campaign(8n));
  await waits("e/8");
  const next = campaign(9n);
  await waits("e/9");
  await client.call(Lease, "leaseRevoke", { ID: 8n });
  assert.deepEqual(await expired, { code: 2, details: "election: session is expired" });
  await client.call(Election, "resign", { leader });
  assert.equal(text((await next).leader?.key), "e/9");
});

test("the Election service supports Campaign, Proclaim and Resign, and Observe reports each change", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  for (const lease of [7n, 8n]) await grant(client, lease);
  const name = bytes("e");
  assert.deepEqual(await failureOf(client.call(Election, "leader", { name })), {
    code: 2,
    details: "election: no leader",
  });
  const observer = client.stream(Election, "observe");
  observer.send({ name });
  observer.end();
  const { leader } = await client.call(Election, "campaign", { name, lease: 7n, value: bytes("one") });
  assert.ok(leader !== undefined);
  assert.deepEqual([text(leader.key), leader.rev, leader.lease], ["e/7", 2n, 7n]);
  const second = client.call(Election, "campaign", { name, lease: 8n, value: bytes("two") });
  while ((await client.call(KV, "range", { key: bytes("e/8") })).count === 0n);
  await client.call(Election, "proclaim", { leader, value: bytes("one again") });
  const known = await client.call(Election, "leader", { name });
  assert.equal(text(known.kv?.value), "one again");
  await client.call(Election, "resign", { leader });
  assert.equal(text((await second).leader?.key), "e/8");
  assert.deepEqual(await failureOf(client.call(Election, "proclaim", { leader, value: bytes("x") })), {
    code: 2,
    details: "election: not leader",
  });
  const seen = [await observer.next(), await observer.next(), await observer.next()];
  assert.deepEqual(
    seen.map(({ kv }) => text(kv?.value)),
    ["one", "one again", "two"],
  );
  const again = await client.call(Election, "campaign", { name, lease: 8n, value: bytes("three") });
  assert.equal(again.leader?.rev, 3n);
  assert.equal(text((await observer.next()).kv?.value), "three");
  for (const call of ["proclaim", "resign"] as const) {
    assert.deepEqual(await failureOf(client.call(Election, call, {})), {
      code: 2,
      details: '"leader" field must be provided',
    });
  }
});
