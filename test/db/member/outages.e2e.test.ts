// A member that cannot serve makes each kind of client fail over. test/torture/availability has real clients and disks.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Client } from "../../../src/client/index.ts";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { ApiServer, createApiHost } from "../../../src/db/api/index.ts";
import { startReadOnlyMember } from "../../../src/db/member/index.ts";
import type { PeerMessage } from "../../../src/db/replica/index.ts";
import { SERVE_DEFAULTS } from "../../../src/lab/engine/index.ts";
import { Cluster, KV, Lease, Lock, Maintenance, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { eventually } from "../../support/eventually.ts";
import { RunClock } from "../../support/memory/clock.ts";
import { MemberDisk } from "../../support/memory/disk.ts";
import { type HostedMember, MemoryCluster, serveMember } from "../../support/memory-host.ts";
import { postToGateway } from "../../support/wire/gateway.ts";
import { TestClient } from "../api/grpc-client.ts";
import { bytes } from "../api/text.ts";

const key = bytes("a");
const PUT = { type: "put", request: { key, value: key } } as const;
const AS_GO_CLIENT = { metadata: { "client-api-version": "3.5" }, deadlineMs: 20_000 };
const AS_PATRONI = { "user-agent": "Patroni/3.0.2 Python/3.11.2 Linux" };
const RETRIED_BY_GO_CLIENT = { code: 14, details: "there is no connection available" };
const DISK_FULL = /the disk of this member is full/;
const NOT_REPLICATING = { code: 14, details: /lacks committed entries/ };

/** Serves member 1 as after a restart on a full disk, and returns its address. */
async function serveReadOnly(t: TestContext, ids: readonly bigint[]): Promise<string> {
  const clock = new RunClock();
  const firstMembers = ids.map((id) => ({ id, name: `m${id}`, peerUrls: [`http://m${id}:2380`], clientUrls: [] }));
  const storage = new MemberDisk({ clusterId: 7n, memberId: 1n, firstMembers }).withHistory().open({
    clock,
    nonce: 1,
    storeBytes: () => 0,
  });
  const api = new ApiServer({ host: createApiHost(systemClock) });
  const running = startReadOnlyMember(
    { ...SERVE_DEFAULTS, name: "m1", advertiseClientUrls: [] },
    { clock, storage, api },
  );
  t.after(() => running.stop().finally(() => storage[Symbol.dispose]()));
  return `127.0.0.1:${(await api.listen({ host: "127.0.0.1", port: 0 })).port}`;
}

/** Intercepts the member's incoming AppendEntries. `change` returns the message to deliver, or undefined to drop it. */
function filterAppends(t: TestContext, { listener }: HostedMember, change: (append: Append) => Append | undefined) {
  const { received } = listener;
  return t.mock.method(listener, "received", (message: PeerMessage) => {
    const passed = message.type === "AppendEntries" ? change(message) : message;
    return passed && received(passed);
  }).mock;
}

type Append = Extract<PeerMessage, { type: "AppendEntries" }>;

test("in a multi-member cluster, a member with a full disk makes its clients fail over", async (t) => {
  const address = await serveReadOnly(t, [1n, 2n, 3n]);
  using client = new TestClient(address);
  await assert.rejects(client.call(KV, "put", { key }, AS_GO_CLIENT), RETRIED_BY_GO_CLIENT);
  await assert.rejects(client.call(Cluster, "memberRemove", { ID: 1n }, AS_GO_CLIENT), RETRIED_BY_GO_CLIENT);
  await assert.rejects(client.stream(Watch, "watch").next(), { code: 14, details: DISK_FULL });
  await assert.rejects(client.stream(Lease, "leaseKeepAlive").next(), { code: 14, details: DISK_FULL });
  for (const route of ["kv/put", "kv/range"]) {
    const request = { key: "YQ==", serializable: true };
    await assert.rejects(postToGateway({ clientUrl: `http://${address}` }, route, request, AS_PATRONI), /fetch failed/);
  }
  await using healthy = await serveMember();
  await using roaming = new Client({ endpoints: [address, healthy.address] });
  assert.equal((await roaming.put("a", "1")).header.memberId, healthy.id);
});

test("a member with a full disk serves serializable reads, and reports the full disk in its errors", async (t) => {
  const address = await serveReadOnly(t, [1n, 2n, 3n]);
  using client = new TestClient(address);
  const range = { key, serializable: true };
  assert.equal((await client.call(KV, "range", range)).count, 0n);
  assert.ok(
    (await client.call(KV, "txn", { success: [{ request: { case: "requestRange", value: range } }] })).succeeded,
  );
  assert.match((await client.call(Maintenance, "status", {})).errors.join(), DISK_FULL);
  await assert.rejects(client.call(KV, "range", { key }, AS_GO_CLIENT), { code: 14, details: DISK_FULL });
  assert.match(await postToGateway({ clientUrl: `http://${address}` }, "kv/put", { key: "YQ==" }), DISK_FULL);
  await using alone = new Client({ endpoints: [address], requestTimeoutMs: 2000 });
  await assert.rejects(alone.put("a", "1"), { name: "RpcError", message: DISK_FULL });
});

test("a single-member cluster with a full disk rejects writes with a final error", async (t) => {
  using client = new TestClient(await serveReadOnly(t, [1n]));
  await assert.rejects(client.call(KV, "put", { key }, AS_GO_CLIENT), { code: 8, details: DISK_FULL });
});

test("a follower that stops receiving entries closes its streams, logs advice, and later recovers", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [cluster.at(0), cluster.at(2)];
  using client = new TestClient(await follower.listen());
  const watch = client.stream(Watch, "watch");
  watch.send({ requestUnion: { case: "createRequest", value: { key } } });
  const keepAlive = client.stream(Lease, "leaseKeepAlive");
  keepAlive.send({ ID: 1n });
  await Promise.all([watch.next(), keepAlive.next()]);

  await client.call(Lock, "lock", { name: bytes("lock") });
  const waiter = assert.rejects(client.call(Lock, "lock", { name: bytes("lock") }));
  await using observer = new Client({ endpoints: [leader.endpoint], dialer: cluster.dial });
  const contenders = async () => (await observer.get("lock/", { prefix: true })).count;
  await eventually("the waiter has a key", async () => (await contenders()) === 2);
  await follower.member.linearize();

  // A leader sends these heartbeats to a member that has lost its log.
  const filter = filterAppends(t, follower, (append) => ({
    ...append,
    entries: [],
    prevLogIndex: leader.member.replica.lastIndex,
  }));
  await leader.member.execute(PUT);
  await assert.rejects(watch.next(), NOT_REPLICATING);
  await assert.rejects(keepAlive.next(), NOT_REPLICATING);
  await assert.rejects(client.call(KV, "range", { key, serializable: true }), NOT_REPLICATING);
  await assert.rejects(client.call(KV, "put", { key }, AS_GO_CLIENT), RETRIED_BY_GO_CLIENT);
  assert.match(follower.logged.join(), new RegExp(`keelson member remove ${follower.id.toString(16)}`));
  await eventually("the waiter no longer blocks the lock", async () => (await contenders()) === 1);

  filter.restore();
  await waiter;
  const { kvs } = await eventually("the member serves again", () => client.call(KV, "range", { key }));
  assert.equal(kvs[0]?.version, 1n, "the rejected put was not applied");
});

test("a restarted member accepts no write from a retrying client until it has caught up", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [cluster.at(0), cluster.at(2)];
  await follower.stop();
  await leader.member.execute(PUT);
  await follower.isolate();
  void follower.start();
  using client = new TestClient(await follower.listen());
  await assert.rejects(client.call(KV, "put", { key }, AS_GO_CLIENT), RETRIED_BY_GO_CLIENT);

  const filter = filterAppends(t, follower, (append) => (append.entries.length === 0 ? append : undefined));
  await follower.rejoin();
  await assert.rejects(client.call(KV, "put", { key }, AS_GO_CLIENT), RETRIED_BY_GO_CLIENT);
  await using roaming = new Client({ endpoints: [follower.endpoint, leader.endpoint], dialer: cluster.dial });
  assert.equal((await roaming.put("b", "1")).header.memberId, leader.id);

  const waiting = client.call(KV, "range", { key });
  filter.restore();
  assert.equal((await waiting).kvs[0]?.version, 1n, "the rejected puts were not applied");
});

test("a restarted member gives Patroni no keys until it has caught up, even if it loses its leader", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [cluster.at(0), cluster.at(2)];
  await follower.stop();
  await leader.member.execute(PUT);
  await follower.isolate();
  void follower.start();
  const clientUrl = `http://${await follower.listen()}`;
  const read = () => postToGateway({ clientUrl }, "kv/range", { key: "YQ==", serializable: true }, AS_PATRONI);
  await assert.rejects(read(), /fetch failed/);

  const filter = filterAppends(t, follower, (append) => (append.entries.length === 0 ? append : undefined));
  await follower.rejoin();
  await assert.rejects(read(), /fetch failed/);
  await follower.isolate();
  await assert.rejects(read(), /fetch failed/);

  filter.restore();
  await follower.rejoin();
  assert.match(await eventually("the member serves Patroni", read), /"value":"YQ=="/);
  await follower.isolate();
  assert.match(await read(), /"value":"YQ=="/, "as in etcd, a later loss of the leader does not stop these reads");
});

test("a follower whose disk is too small for the snapshot rejects all clients until it has caught up", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [cluster.at(0), cluster.at(2)];
  using client = new TestClient(await follower.listen());
  const watch = client.stream(Watch, "watch");
  watch.send({ requestUnion: { case: "createRequest", value: { key } } });
  await watch.next();
  const lacksSpace = t.mock.getter(follower.member.replica, "lacksSpaceForSnapshot", () => true);
  const filter = filterAppends(t, follower, (append) => (append.entries.length === 0 ? append : undefined));
  await leader.member.execute(PUT);
  await assert.rejects(watch.next(), { code: 14, details: DISK_FULL });
  lacksSpace.mock.restore();
  await assert.rejects(client.call(KV, "put", { key }), { code: 14, details: DISK_FULL });
  filter.restore();
  await eventually("the member serves again", () => client.call(KV, "range", { key }));
});

for (const [role, index] of [
  ["leader", 0],
  ["follower", 2],
] as const) {
  test(`removing the ${role} under load fails no write of its clients, and applies none twice`, async () => {
    await using cluster = await MemoryCluster.start({ size: 3, config: { strictReconfigCheck: false } });
    const [removed, other] = [cluster.at(index), cluster.at(1)];
    await using client = new Client({ endpoints: [removed.endpoint, other.endpoint], dialer: cluster.dial });
    await client.put("a", "1");
    // A put starts in every event loop iteration, so that one arrives at each step of the removal.
    const removal = other.member.cluster.remove(removed.id, "cluster");
    const puts: Promise<unknown>[] = [];
    const errors: unknown[] = [];
    while (removed.isRunning && puts.length < 500) {
      puts.push(client.put("a", "1").catch((error) => errors.push(error)));
      await setImmediate();
    }
    await Promise.all([removal, ...puts]);
    assert.deepEqual(errors, []);
    await eventually("the removed member has stopped", () => !removed.isRunning);
    assert.equal((await client.put("a", "1")).header.memberId, other.id);
    assert.equal((await client.getKey("a"))?.version, puts.length + 2);
  });
}
