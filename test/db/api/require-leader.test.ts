// Calls with the header `hasleader` that arrive during an election.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { KV, Lease, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { serveFollower, serveJoining, serveRestarted } from "./member-states.ts";
import { bytes } from "./text.ts";

const WITH_LEADER = { metadata: { hasleader: "true" } };
const FROM_GO_CLIENT = { metadata: { hasleader: "true", "client-api-version": "3.6" } };
const NO_LEADER = { code: 14, details: "etcdserver: no leader" };
const LONG_WAIT = { streamsWithoutLeaderMs: 3_600_000 };
const key = bytes("a");

function openWatch(client: TestClient, options = WITH_LEADER) {
  const stream = client.stream(Watch, "watch", options);
  stream.send({ requestUnion: { case: "createRequest", value: { key } } });
  return stream;
}

test("during an election, hasleader watch and keep-alive streams wait, and unary calls are rejected", async () => {
  await using served = await serveFollower({ limits: LONG_WAIT });
  using client = new TestClient(served.address);
  const { ID } = await client.call(Lease, "leaseGrant", { TTL: 60n });
  for (let election = 0; election < 2; election++) {
    await served.hosted.isolate();
    const watch = openWatch(client);
    const keepAlive = client.stream(Lease, "leaseKeepAlive", WITH_LEADER);
    keepAlive.send({ ID });
    // This call uses the same connection, so its response proves that both streams have reached the server.
    assert.deepEqual(await failureOf(client.call(KV, "range", { key }, WITH_LEADER)), NO_LEADER);
    await served.hosted.rejoin();
    assert.equal((await watch.next()).created, true);
    assert.equal((await keepAlive.next()).TTL, 60n);
  }
});

test("if no leader is elected in time, both waiting and new hasleader streams are rejected", async () => {
  await using served = await serveFollower({ limits: { streamsWithoutLeaderMs: 100 } });
  using client = new TestClient(served.address);
  await client.call(KV, "range", { key });
  await served.hosted.isolate();
  await assert.rejects(openWatch(client).next(), NO_LEADER);
  await assert.rejects(openWatch(client).next(), NO_LEADER);
});

test("Keelson's client fails a watch over immediately from a member that has no leader", async () => {
  await using cutOff = await serveFollower({ limits: LONG_WAIT });
  const healthy = cutOff.cluster.at(0);
  await cutOff.hosted.isolate();
  await using client = new Client({ endpoints: [cutOff.address, await healthy.listen()] });
  await using watcher = client.watch("a");
  await watcher.ready();
  assert.equal(healthy.member.watchable.metrics().watchers, 1);
});

test("a joining member returns a retryable error instead of 'no leader'", async () => {
  await using served = await serveJoining({ limits: LONG_WAIT });
  using client = new TestClient(served.address);
  await assert.rejects(openWatch(client).next(), { code: 14, details: "etcdserver: rpc not supported for learner" });
  // Version 3.6 of the Go client, which Kubernetes uses, retries a write only after this exact message.
  const retried = { code: 14, details: "there is no connection available" };
  await assert.rejects(openWatch(client, FROM_GO_CLIENT).next(), retried);
  assert.deepEqual(await failureOf(client.call(KV, "put", { key }, FROM_GO_CLIENT)), retried);
});

test("a member that has had no leader since its start lets etcd's Go client retry", async () => {
  await using served = await serveRestarted({ limits: { streamsWithoutLeaderMs: 10 } });
  using client = new TestClient(served.address);
  const details = "etcdserver: no leader since this member started";
  await assert.rejects(openWatch(client, FROM_GO_CLIENT).next(), { code: 14, details });
  await assert.rejects(openWatch(client).next(), NO_LEADER);
  await served.hosted.rejoin();
  await served.hosted.isolate();
  await assert.rejects(openWatch(client, FROM_GO_CLIENT).next(), NO_LEADER);
});
