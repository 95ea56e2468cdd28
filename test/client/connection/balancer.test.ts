// Tests a client whose only endpoint is a TCP load balancer, which chooses a member for each connection and drops idle
// connections.
import assert from "node:assert/strict";
import { once } from "node:events";
import type net from "node:net";
import { type TestContext, test } from "node:test";
import { status } from "@grpc/grpc-js";
import { Client, IndeterminateError, RpcError } from "../../../src/client/index.ts";
import { Cable } from "../../support/cable.ts";
import { serveMember } from "../../support/memory-host.ts";
import { FakeMember } from "../fake-member.ts";

const NO_LEADER = { code: status.UNAVAILABLE, details: "etcdserver: no leader" };
/** The head of the client's PING frame. */
const PING = Buffer.of(0, 0, 8, 6, 0, 0, 0, 0, 0);

/** Returns a function that advances the wall clock, as a freeze of the process or a sleep of its machine does. */
function freezer(t: TestContext, ms = 65_000): () => void {
  const { now } = Date;
  let frozenMs = 0;
  t.mock.method(Date, "now", () => now() + frozenMs);
  return () => {
    frozenMs += ms;
  };
}

const calls: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  put: (client) => client.put("k", "v"),
  get: (client) => client.get("k"),
  watch: (client) => client.watch("k").ready(),
};

for (const [name, call] of Object.entries(calls)) {
  test(`a ${name} at a member without a leader is retried on a new connection`, async () => {
    await using healthy = await serveMember();
    await using leaderless = await FakeMember.start({
      put: () => NO_LEADER,
      range: () => NO_LEADER,
      watch: (stream) => stream.fail(NO_LEADER.code, NO_LEADER.details),
    });
    await using balancer = await Cable.to(leaderless.endpoint);
    balancer.tap = () => (balancer.address = healthy.address);
    await using client = new Client({ endpoints: [balancer.endpoint] });
    await call(client);
    assert.equal(balancer.connections, 2);
  });
}

test("while no member has a leader, many calls cause at most four connections per second", async () => {
  await using leaderless = await FakeMember.start({ put: () => NO_LEADER });
  await using balancer = await Cable.to(leaderless.endpoint);
  await using client = new Client({ endpoints: [balancer.endpoint], requestTimeoutMs: 600 });
  const beganMs = performance.now();
  await Promise.allSettled(Array.from({ length: 20 }, () => client.put("k", "v")));
  assert.ok(balancer.connections <= 2 + (performance.now() - beganMs) / 250, `${balancer.connections} connections`);
});

for (const resets of [true, false]) {
  test(`the first writes after a process freeze succeed if the load balancer ${resets ? "resets" : "ignores"} the old connection`, async (t) => {
    const freeze = freezer(t, 1000);
    await using served = await serveMember();
    await using balancer = await Cable.to(served.address);
    await using client = new Client({ endpoints: [balancer.endpoint] });
    await client.put("k", "before");
    freeze();
    balancer.swallow({ resets });
    await Promise.all([client.put("k", "after"), client.delete("other")]);
    assert.deepEqual([(await client.getKey("k"))?.version, balancer.connections], [2, 2]);
  });
}

test("a watch event that was buffered during a process freeze does not prove that the connection is alive", async (t) => {
  const freeze = freezer(t);
  await using served = await serveMember();
  await using balancer = await Cable.to(served.address);
  await using client = new Client({ endpoints: [balancer.endpoint] });
  await using other = new Client({ endpoints: [served.address] });
  const accepted = Promise.withResolvers<net.Socket>();
  balancer.tap = (_near, far) => accepted.resolve(far);
  await using watcher = client.watch("k");
  await watcher.ready();
  await Promise.all([other.put("k", "event"), once(await accepted.promise, "data").then(freeze)]);
  await watcher[Symbol.asyncIterator]().next();
  balancer.swallow({ resets: true });
  await client.put("k", "after");
});

test("writes on an idle connection share one liveness ping, and a busy connection needs no ping", async (t) => {
  const freeze = freezer(t);
  await using served = await serveMember();
  await using balancer = await Cable.to(served.address);
  let pings = 0;
  balancer.tap = (near) => near.on("data", (bytes: Buffer) => (pings += Number(bytes.includes(PING))));
  await using client = new Client({ endpoints: [balancer.endpoint], dialKeepAliveTimeMs: 60_000 });
  const putMany = () => Promise.all(Array.from({ length: 10 }, () => client.put("k", "v")));
  await putMany();
  await putMany();
  assert.equal(pings, 0);
  freeze();
  await putMany();
  await putMany();
  assert.deepEqual([pings, balancer.connections], [1, 1]);
});

test("an idle connection is replaced if etcd's keepalive policy forbids another ping", async (t) => {
  const freeze = freezer(t);
  await using member = await FakeMember.start({ range: () => "silence", put: () => ({ header: { revision: 2n } }) });
  await using balancer = await Cable.to(member.endpoint);
  let pinged = new AbortController();
  balancer.tap = (near) => near.on("data", (bytes: Buffer) => bytes.includes(PING) && pinged.abort());
  await using client = new Client({ endpoints: [balancer.endpoint], dialKeepAliveTimeMs: 20 });
  // No response follows these two pings, so a third would need an open stream.
  for (const _ of [1, 2]) {
    await assert.rejects(client.get("k", { signal: pinged.signal }), { code: "cancelled" });
    pinged = new AbortController();
  }
  freeze();
  await client.put("k", "v");
  assert.equal(balancer.connections, 2);
});

test("a write that is cancelled or closed while it waits for a liveness ping is reported as unsent", async (t) => {
  const freeze = freezer(t);
  await using served = await serveMember();
  await using balancer = await Cable.to(served.address);
  const client = new Client({ endpoints: [balancer.endpoint] });
  await client.get("k");
  freeze();
  balancer.hold();
  const isUnsent = (error: unknown) =>
    error instanceof RpcError && error.code === "cancelled" && !(error instanceof IndeterminateError);
  const closed = assert.rejects(client.put("k", "v"), isUnsent);
  await assert.rejects(client.put("k", "v", { signal: AbortSignal.timeout(10) }), isUnsent);
  client.close();
  await closed;
});
