// Tests reads of expired keys on a single member that has restarted on a full disk.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { runAllSteps } from "../../../src/base/index.ts";
import { ApiServer, createApiHost } from "../../../src/db/api/index.ts";
import { ExpiredKeys } from "../../../src/db/member/expired-keys.ts";
import { startReadOnlyMember } from "../../../src/db/member/index.ts";
import { keyInterval, MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { SERVE_DEFAULTS } from "../../../src/lab/engine/index.ts";
import { Auth, Election, KV, Lease, type TxnRequestSchema } from "../../../src/protocol/etcd/proto/index.ts";
import { RunClock } from "../../support/memory/clock.ts";
import { serveMember } from "../../support/memory-host.ts";
import { failureOf, TestClient } from "../api/grpc-client.ts";
import { bytes } from "../api/text.ts";

const HOUR_MS = 3_600_000;
const EXHAUSTED = 8;
const EXPIRED = { code: EXHAUSTED, details: /depends on an expired key/ };

/** Fills a member, and restarts it in read-only mode. "b/token" has a TTL of an hour, and lease 7 has one of two. */
async function restartReadOnly({ downtimeMs = 0, prepare = async (_client: TestClient): Promise<void> => {} } = {}) {
  await using served = await serveMember();
  using writer = new TestClient(served.address);
  await writer.call(Lease, "leaseGrant", { ID: 7n, TTL: 7200n });
  await writer.call(KV, "put", { key: bytes("b/token"), lease: 8n, ttlSeconds: 3600n });
  for (const key of ["a", "b/a", "c/first"]) await writer.call(KV, "put", { key: bytes(key) });
  for (const key of ["c/second", "d/first"]) await writer.call(KV, "put", { key: bytes(key), lease: 7n });
  await prepare(writer);
  await served.stop();

  const resources = new AsyncDisposableStack();
  const clock = new RunClock();
  clock.skip(downtimeMs);
  const storage = resources.use(served.disk.open({ clock, nonce: 1, storeBytes: () => 0 }));
  const api = new ApiServer({ host: createApiHost(clock) });
  const { port } = await api.listen({ host: "127.0.0.1", port: 0 });
  const running = startReadOnlyMember(
    { ...SERVE_DEFAULTS, name: "m", advertiseClientUrls: [] },
    { clock, storage, api },
  );
  resources.defer(() => running.stop());
  const client = resources.use(new TestClient(`127.0.0.1:${port}`));
  return { client, clock, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

const one = (key: string) => ({ key: bytes(key) });
const under = (name: string) => ({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) });

test("a key can be read until its TTL or its lease runs out", async () => {
  await using member = await restartReadOnly({ downtimeMs: HOUR_MS / 2 });
  const { client, clock } = member;
  const countOf = async (key: string) => (await client.call(KV, "range", one(key))).count;
  assert.equal(await countOf("b/token"), 1n);
  clock.skip(HOUR_MS / 2 + 1000);
  await assert.rejects(countOf("b/token"), EXPIRED);
  clock.skip(1.25 * HOUR_MS);
  assert.equal(await countOf("d/first"), 1n, "downtime does not count against a lease");
  clock.skip(HOUR_MS / 2);
  await assert.rejects(countOf("d/first"), EXPIRED);
  assert.equal(await countOf("a"), 1n);
});

test("a range fails only if it is linearizable, and covers an expired key at the current revision", async () => {
  await using member = await restartReadOnly({ downtimeMs: 2 * HOUR_MS });
  const { client } = member;
  for (const options of [{}, { countOnly: true }, { keysOnly: true }, { limit: 1n }, { revision: -1n }])
    await assert.rejects(client.call(KV, "range", { ...under("b"), ...options }), EXPIRED);
  const stream = client.stream(KV, "rangeStream");
  stream.send(under("b"));
  stream.end();
  assert.equal((await stream.ended()).code, EXHAUSTED);
  for (const request of [
    { ...one("b/token"), serializable: true },
    { ...one("b/token"), revision: 2n },
    { key: bytes("b/"), rangeEnd: bytes("b/token") },
    { key: bytes("b/token\0"), rangeEnd: bytes("c/s") },
  ])
    assert.equal((await client.call(KV, "range", request)).count, 1n);
});

test("a transaction fails only if an expired key affects its comparisons or the branch that it takes", async () => {
  await using member = await restartReadOnly({ downtimeMs: 2 * HOUR_MS });
  type Txn = MessageInitShape<typeof TxnRequestSchema>;
  const run = (txn: Txn) => member.client.call(KV, "txn", txn);
  const exists = (keys: { key: Uint8Array }) =>
    ({ ...keys, result: 1, targetUnion: { case: "version", value: 0n } }) as const;
  const get = (key: string) => [{ request: { case: "requestRange", value: one(key) } } as const];
  const nested = (value: Txn) => [{ request: { case: "requestTxn", value } } as const];
  for (const txn of [
    { success: get("b/token") },
    { compare: [exists(one("a")), exists(one("b/token"))] },
    { compare: [exists(under("b"))] },
    { compare: [exists(one("missing"))], failure: get("b/token") },
    { success: nested({ compare: [exists(one("b/token"))] }) },
  ])
    await assert.rejects(run(txn), EXPIRED);
  assert.equal(
    (await run({ compare: [exists(one("a"))], success: get("a"), failure: get("b/token") })).succeeded,
    true,
  );
  const decidedByAnother = { compare: [exists(one("b/token")), exists(one("missing"))], success: get("b/token") };
  assert.equal((await run(decidedByAnother)).succeeded, false);
  const put = { request: { case: "requestPut", value: one("a") } } as const;
  await assert.rejects(run({ compare: [exists(one("b/token"))], success: [put] }), { details: /only serves reads/ });
});

test("an election reports its leader unless the leader's lease has run out", async () => {
  await using member = await restartReadOnly();
  const { client, clock } = member;
  clock.skip(3 * HOUR_MS);
  assert.ok((await client.call(Election, "leader", { name: bytes("c") })).kv);
  await assert.rejects(client.call(Election, "leader", { name: bytes("d") }), EXPIRED);
  const stream = client.stream(Election, "observe");
  stream.send({ name: bytes("d") });
  stream.end();
  assert.equal((await stream.ended()).code, EXHAUSTED);
});

test("a user without permission does not learn that a key has expired", async () => {
  const metadata = { token: "" };
  const prepare = async (client: TestClient): Promise<void> => {
    for (const name of ["root", "ann"]) await client.call(Auth, "userAdd", { name, password: "secret" });
    await client.call(Auth, "userGrantRole", { user: "root", role: "root" });
    await client.call(Auth, "authEnable", {});
    metadata.token = (await client.call(Auth, "authenticate", { name: "ann", password: "secret" })).token;
  };
  await using member = await restartReadOnly({ prepare });
  const { client, clock } = member;
  clock.skip(3 * HOUR_MS);
  const failures = await Promise.all([
    failureOf(client.call(KV, "range", one("b/token"), { metadata })),
    failureOf(client.call(KV, "txn", { compare: [one("b/token")] }, { metadata })),
    failureOf(client.call(Election, "leader", { name: bytes("d") }, { metadata })),
  ]);
  for (const { details } of failures) assert.match(details, /permission denied/);
});

test("many expired keys are collected in steps, and a cancelled read loses none", () => {
  const store = new Store(new MemoryEngine());
  store.apply({ type: "lease-grant", id: 7n, ttlSeconds: 1 });
  const keys = Array.from({ length: 1000 }, (_, at) => bytes(`k${at}`));
  for (const key of keys) store.apply({ type: "put", request: { key, value: key, lease: 7n } });
  const clock = new RunClock();
  const expired = new ExpiredKeys(store, { clock, offsetMs: 0, graceMs: 0 });
  clock.skip(1000);
  const cancelled = expired.finder();
  assert.equal(cancelled.next().done, false);
  cancelled.return(() => false);
  const hasExpiredKey = runAllSteps(expired.finder());
  assert.ok(keys.every((key) => hasExpiredKey(keyInterval(key, undefined))));
});
