// The API of a member that is still starting.

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { systemClock } from "../../../src/db/adapters/index.ts";
import { ApiServer, createApiHost } from "../../../src/db/api/index.ts";
import { Health, KV, Watch } from "../../../src/protocol/etcd/proto/index.ts";
import { memberInMemory, serveMember } from "../../support/memory-host.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { bytes } from "./text.ts";

const REASON = "the member is starting: it waits";
const key = bytes("a");

async function serveStarting(t: TestContext) {
  const server = new ApiServer({ host: createApiHost(systemClock) });
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close({ graceMs: 0 }));
  return { server, address: `127.0.0.1:${port}` };
}

test("calls wait for startup to finish, and a call that timed out in the meantime is not executed", async (t) => {
  const { server, address } = await serveStarting(t);
  using client = new TestClient(address);
  await client.call(Health, "check", {});
  const put = client.call(KV, "put", { key });
  const watch = client.stream(Watch, "watch");
  watch.send({ requestUnion: { case: "createRequest", value: { key } } });
  await assert.rejects(client.call(KV, "put", { key: bytes("given up") }, { deadlineMs: 50 }));
  await client.call(Health, "check", {}); // ensures that the earlier calls have arrived
  await using started = await memberInMemory();
  server.serve(started.member);
  await put;
  assert.equal((await watch.next()).created, true);
  assert.equal((await client.call(KV, "range", { key, rangeEnd: bytes("z") })).count, 1n);
});

test("after delayHandshakes, the server sends HTTP/2 SETTINGS only on connections that send a request", async (t) => {
  const { server, address } = await serveStarting(t);
  server.delayHandshakes();
  const [waiting, probing] = [http2.connect(`http://${address}`), http2.connect(`http://${address}`)];
  t.after(() => [waiting, probing].map((session) => session.destroy()));
  for (const session of [waiting, probing]) session.on("error", () => undefined);
  let isGreeted = false;
  const greeted = once(waiting, "remoteSettings").then(() => {
    isGreeted = true;
  });
  await once(waiting, "connect");
  for (let round = 0; round < 3; round++) await once(probing.request({ ":path": "/" }).resume(), "response");
  assert.equal(isGreeted, false);
  await using started = await memberInMemory();
  server.serve(started.member);
  await greeted;
});

test("during a slow startup, calls are rejected with the reason, and the connection remains usable", async (t) => {
  const { server, address } = await serveStarting(t);
  using client = new TestClient(address);
  const refusal = { code: 14, details: `etcdserver: ${REASON}` };
  const waiting = failureOf(client.call(KV, "put", { key }));
  await client.call(Health, "check", {});
  server.refuse(REASON);
  assert.deepEqual(await waiting, refusal);
  await assert.rejects(client.stream(Watch, "watch", { metadata: { hasleader: "true" } }).next(), refusal);
  const overJson = await fetch(`http://${address}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' });
  assert.equal(overJson.status, 503);
  assert.match(await overJson.text(), /it waits/);
  await using started = await memberInMemory();
  server.serve(started.member);
  assert.equal((await client.call(KV, "range", { key })).count, 0n);
});

test("Keelson's client fails over from a starting member, or reports why the member is not ready", async (t) => {
  const { server, address } = await serveStarting(t);
  server.refuse(REASON);
  await using alone = new Client({ endpoints: [address], requestTimeoutMs: 1000 });
  await assert.rejects(alone.getKey("a"), { code: "unavailable", message: `etcdserver: not capable: ${REASON}` });
  await using running = await serveMember();
  const calls = [
    (client: Client) => client.put("a", "1"),
    (client: Client) => client.getKey("a"),
    (client: Client) => client.watch("a").ready(),
  ];
  for (const call of calls) {
    await using client = new Client({ endpoints: [address, running.address] });
    await call(client);
  }
});
