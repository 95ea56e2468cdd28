// Tests calls during member failures. A write must never be applied twice, or be reported as failed if its outcome is
// unknown.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { status } from "@grpc/grpc-js";
import { Client, IndeterminateError, KeptLease, RpcError } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import { Cable } from "../../support/cable.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { type Answer, FakeMember } from "../fake-member.ts";

const header = { revision: 7n };
const unavailable = (details: string): Answer<never> => ({ code: status.UNAVAILABLE, details });

async function closedPort(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}

/** Returns the RpcError with which a call rejects. */
async function rejection(call: Promise<unknown>): Promise<RpcError> {
  try {
    await call;
  } catch (error) {
    assert.ok(error instanceof RpcError, String(error));
    return error;
  }
  assert.fail("the call succeeded");
}

test("a call goes to the next endpoint when one cannot be reached", async () => {
  await using member = await FakeMember.start({ put: () => ({ header }) });
  await using client = new Client({ endpoints: [await closedPort(), member.endpoint] });
  assert.equal((await client.put("k", "v")).header.revision, 7);
  assert.equal(member.calls.put, 1);
});

test("when no endpoint can be reached, a write was certainly not applied", async () => {
  const endpoint = await closedPort();
  await using client = new Client({ endpoints: [endpoint], dialTimeoutMs: 1000 });
  const error = await rejection(client.put("k", "v"));
  assert.equal(error.code, "unavailable");
  assert.ok(!(error instanceof IndeterminateError));
  assert.match(error.message, new RegExp(`no endpoint can be reached; ${endpoint}: connect ECONNREFUSED`));
});

test("a non-gRPC endpoint is reported as such, even if the last connection attempt timed out", async () => {
  const server = http.createServer((_request, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await using client = new Client({ endpoints: [`127.0.0.1:${port}`], dialTimeoutMs: 300 });
  assert.match((await rejection(client.get("k"))).message, /the server does not speak HTTP\/2/);
  server.close();
});

test("client timeouts may be infinite, very large or fractional", async () => {
  await using member = await FakeMember.start({ put: () => ({ header }) });
  for (const timeMs of [Number.POSITIVE_INFINITY, 2 ** 40, 1500.5]) {
    await using client = new Client({ endpoints: [member.endpoint], dialTimeoutMs: timeMs, requestTimeoutMs: timeMs });
    await client.put("k", "v");
  }
});

for (const fate of ["break the connection", "silence"] as const) {
  test(`a write without a response is indeterminate and is not retried (fault: ${fate})`, async () => {
    await using member = await FakeMember.start({ put: () => fate, range: () => ({ header }) });
    await using other = await FakeMember.start({ put: () => ({ header }) });
    await using client = new Client({ endpoints: [member.endpoint, other.endpoint], requestTimeoutMs: 1000 });
    await client.get("k"); // connect first, so that dialing does not use the write's timeout
    const error = await rejection(client.put("k", "v"));
    assert.ok(error instanceof IndeterminateError, `${error.name}: ${error.message}`);
    assert.deepEqual([member.calls.put, other.calls.put], [1, 0]);
    assert.equal((await client.put("k", "v")).header.revision, 7, "the next call goes to the other member");
  });

  test(`a read without a response is retried at the next endpoint (fault: ${fate})`, async () => {
    await using member = await FakeMember.start({ range: () => fate });
    await using other = await FakeMember.start({ range: () => ({ header, count: 1n }) });
    await using client = new Client({ endpoints: [member.endpoint, other.endpoint], requestTimeoutMs: 6000 });
    assert.equal((await client.get("k", { countOnly: true })).count, 1);
    assert.deepEqual([member.calls.range, other.calls.range], [1, 1]);
  });
}

for (const text of ["etcdserver: request timed out", "etcdserver: leader changed", "etcdserver: server stopped"]) {
  test(`after "${text}" a write is indeterminate`, async () => {
    await using member = await FakeMember.start({ put: () => unavailable(text) });
    await using client = new Client({ endpoints: [member.endpoint] });
    const error = await rejection(client.put("k", "v"));
    assert.ok(error instanceof IndeterminateError);
    assert.deepEqual([error.code, error.message, member.calls.put], ["unavailable", text, 1]);
  });
}

test("the dial timeout is unaffected when the wall clock is set back", async (t) => {
  const { now } = Date;
  let setBackMs = 0;
  t.mock.method(Date, "now", () => now() - setBackMs);
  await using client = new Client({ endpoints: [await closedPort()], dialTimeoutMs: 300 });
  const call = rejection(client.get("k"));
  setBackMs = 3_600_000;
  assert.equal((await call).code, "unavailable");
});

test('a write is retried after "no leader", because nothing was proposed', async () => {
  const answers = [unavailable("etcdserver: no leader"), unavailable("etcdserver: no leader"), { header }];
  await using member = await FakeMember.start({ put: () => answers.shift() ?? "silence" });
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.equal((await client.put("k", "v")).header.revision, 7);
  assert.equal(member.calls.put, 3);
});

test('"unhealthy cluster" is a definite rejection of a write, despite its UNAVAILABLE code', async () => {
  await using member = await FakeMember.start({ put: () => unavailable("etcdserver: unhealthy cluster") });
  await using client = new Client({ endpoints: [member.endpoint] });
  const error = await rejection(client.put("k", "v"));
  assert.ok(!(error instanceof IndeterminateError));
  assert.equal(member.calls.put, 1);
});

for (const { code, details } of [
  { code: status.UNAVAILABLE, details: "etcdserver: request timed out, possibly due to connection lost" },
  { code: status.UNAVAILABLE, details: "etcdserver: rpc not supported for learner" },
  { code: status.FAILED_PRECONDITION, details: "etcdserver: rpc not supported for learner" }, // etcd 3.6
]) {
  test(`the client fails over after "${details}" (${status[code]})`, async () => {
    await using member = await FakeMember.start({ range: () => ({ code, details }) });
    await using other = await FakeMember.start({ range: () => ({ header }), put: () => ({ header }) });
    await using client = new Client({ endpoints: [member.endpoint, other.endpoint] });
    await client.get("k");
    await client.put("k", "v");
    assert.deepEqual([member.calls.range, other.calls.range], [1, 1]);
  });
}

test("a call reports one member's no-leader error in preference to other unreachable endpoints", async () => {
  const noLeader = { code: status.UNAVAILABLE, details: "etcdserver: no leader" };
  await using member = await FakeMember.start({ put: () => noLeader });
  await using silent = await Cable.to(member.endpoint);
  silent.hold();
  // Each unresponsive endpoint delays dialing by 250 ms, so the call times out before it reaches the member again.
  const endpoints = [member.endpoint, ...Array<string>(5).fill(silent.endpoint)];
  await using client = new Client({ endpoints, requestTimeoutMs: 900 });
  const error = await rejection(client.put("k", "v"));
  assert.deepEqual([error.code, error.message], ["unavailable", noLeader.details]);
});

test("a learner's rejection is not retried if the client has no other endpoint", async () => {
  const refusal = { code: status.UNAVAILABLE, details: "etcdserver: rpc not supported for learner" };
  await using member = await FakeMember.start({ range: () => refusal });
  await using client = new Client({ endpoints: [member.endpoint] });
  const error = await rejection(client.get("k"));
  assert.deepEqual([error.message, member.calls.range], [refusal.details, 1]);
});

test("a rejected write is not retried, and keeps etcd's error code and message", async () => {
  const refusal = { code: status.RESOURCE_EXHAUSTED, details: "etcdserver: mvcc: database space exceeded" };
  await using member = await FakeMember.start({ put: () => refusal });
  await using client = new Client({ endpoints: [member.endpoint] });
  const error = await rejection(client.put("k", "v"));
  assert.ok(!(error instanceof IndeterminateError));
  assert.deepEqual([error.code, error.message, member.calls.put], ["resource-exhausted", refusal.details, 1]);
});

test("a cancelled write is indeterminate; a cancelled read is only cancelled", async () => {
  const given = new AbortController();
  const giveUp = (): "silence" => {
    setImmediate(() => given.abort());
    return "silence";
  };
  await using member = await FakeMember.start({ put: giveUp, range: giveUp });
  await using client = new Client({ endpoints: [member.endpoint] });
  assert.ok((await rejection(client.put("k", "v", { signal: given.signal }))) instanceof IndeterminateError);
  const reading = new AbortController();
  const read = rejection(client.get("k", { signal: reading.signal }));
  while (member.calls.range === 0) await new Promise((resolve) => setImmediate(resolve));
  reading.abort();
  assert.equal((await read).code, "cancelled");
});

test("lease renewal fails over to another endpoint, and the lease is lost if it no longer exists", async () => {
  await using deaf = await FakeMember.start({ keepAlive: () => "silence" });
  let renewals = 0;
  const keepAlive = () => {
    renewals += 1;
    return { ID: 5n, TTL: renewals < 3 ? 2n : 0n };
  };
  await using member = await FakeMember.start({ keepAlive });
  await using client = new Client({ endpoints: [deaf.endpoint, member.endpoint] });
  const lease = new KeptLease(connectionOf(client), { id: 5n, ttlSeconds: 4, askedMs: performance.now() });
  await new Promise<void>((resolve) => lease.lost.addEventListener("abort", () => resolve(), { once: true }));
  assert.equal(lease.lost.reason.code, "not-found");
  assert.ok(member.calls.keepAlive >= 3, "two renewals succeeded first");
});

test("a lease is lost one TTL after its request, even if a renewal is in flight", async () => {
  await using deaf = await FakeMember.start({ keepAlive: () => "silence" });
  await using client = new Client({ endpoints: [deaf.endpoint], dialKeepAliveTimeMs: 60_000 });
  const lease = new KeptLease(connectionOf(client), { id: 5n, ttlSeconds: 1, askedMs: performance.now() - 600 });
  await new Promise<void>((resolve) => lease.lost.addEventListener("abort", () => resolve(), { once: true }));
  assert.ok(deaf.calls.keepAlive <= 1, "the first renewal was not waited for");
});

test("a lease revocation with an unknown outcome is retried, so that its lock is released", async () => {
  const answers = [unavailable("etcdserver: request timed out"), { header }];
  await using member = await FakeMember.start({ revoke: () => answers.shift() ?? "silence" });
  await using client = new Client({ endpoints: [member.endpoint] });
  await new KeptLease(connectionOf(client), { id: 5n, ttlSeconds: 60, askedMs: performance.now() }).revoke();
  assert.equal(member.calls.revoke, 2);
});

test("a closed client sends nothing more; its watches end, and its leases are left to expire", async () => {
  await using member = await FakeMember.start({
    put: () => ({ header }),
    keepAlive: () => ({ ID: 5n, TTL: 1n }),
    watch: (stream) => stream.send({ created: true, header }),
  });
  const client = new Client({ endpoints: [member.endpoint] });
  await client.put("k", "v");
  const watcher = client.watch("k");
  await watcher.ready();
  const lease = new KeptLease(connectionOf(client), { id: 5n, ttlSeconds: 1, askedMs: performance.now() });
  setImmediate(() => client.close());
  for await (const _ of watcher) assert.fail("nothing was sent");
  assert.equal((await rejection(client.put("k", "v"))).code, "cancelled");
  assert.equal((await rejection(client.get("k"))).message, "the client is closed");
  await rejection(
    client
      .watch("k")
      .ready()
      .then(() => client.get("k")),
  );
  assert.deepEqual([lease.lost.aborted, lease.lost.reason.code], [true, "cancelled"], "its renewals have stopped");
  assert.deepEqual([member.calls.put, member.calls.keepAlive], [1, 0]);
});
