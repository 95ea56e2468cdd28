// Tests the client under fake timers. With Jest-style fakes, the client runs in a worker thread, so that the members
// keep their real timers.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { status } from "@grpc/grpc-js";
import { Client } from "../../../src/client/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { FakeMember } from "../fake-member.ts";

test("calls, watches, locks, retries and timeouts work under fake timers", { timeout: 60_000 }, async () => {
  await using served = await serveMember();
  const refusals = Array.from({ length: 3 }, () => ({ code: status.UNAVAILABLE, details: "etcdserver: no leader" }));
  await using faulty = await FakeMember.start({
    range: () => refusals.shift() ?? { header: { revision: 1n } },
    watch: (stream) => stream.fail(status.PERMISSION_DENIED, "etcdserver: permission denied"),
    put: () => "silence",
  });
  const workerData = { healthy: served.address, faulty: faulty.endpoint };
  const thread = new Worker(new URL("./fake-timers-thread.ts", import.meta.url), { workerData });
  thread.unref();
  assert.deepEqual(await once(thread, "exit"), [0]);
  assert.equal(faulty.calls.range, 4);
});

test("advancing node:test's fake timers and its Date expires no lock", async (t) => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  await using lock = await client.lock("lock");
  t.mock.timers.enable({ apis: ["Date", "setTimeout"], now: Date.now() });
  t.mock.timers.tick(3_600_000);
  const isLost = lock.lost.aborted;
  t.mock.timers.reset();
  assert.equal(isLost, false);
});

test("a connection attempt times out under node:test's fake timers", { timeout: 30_000 }, async (t) => {
  // A real member would cancel its real timers with the fake functions, and this process would never exit.
  const { promise: closed, resolve } = Promise.withResolvers();
  await using silent = net.createServer((socket) => socket.on("error", resolve).on("close", resolve).resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  const { port } = silent.address() as net.AddressInfo;
  await using client = new Client({ endpoints: [`127.0.0.1:${port}`], dialTimeoutMs: 50 });
  t.mock.timers.enable();
  await assert.rejects(client.get("k"), { code: "unavailable" });
  await closed;
  t.mock.timers.reset();
});
