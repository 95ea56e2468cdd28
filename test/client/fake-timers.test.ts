// The client in a test that uses fake timers. It runs in a thread, so that the members keep their real ones.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { status } from "@grpc/grpc-js";
import { serveMember } from "../api/memory-member.ts";
import { FakeMember } from "./fake-member.ts";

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
