// Tests the client after event loop stalls, such as a long computation or a suspended machine.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { Client } from "../../../src/client/index.ts";
import { KV } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";

const TIMEOUT_MS = 1000;

interface Member extends AsyncDisposable {
  readonly port: number;
  /** Two counters: accepted connections, and responses sent after the first write. */
  readonly counts: Int32Array;
}

async function memberInThread(): Promise<Member> {
  const counts = new Int32Array(new SharedArrayBuffer(8));
  const thread = new Worker(new URL("./member-thread.ts", import.meta.url), { workerData: counts });
  const { port } = await new Promise<{ readonly port: number }>((resolve) => thread.once("message", resolve));
  return { port, counts, [Symbol.asyncDispose]: async () => void (await thread.terminate()) };
}

function stallEventLoop(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test("a response that arrives during an event loop stall causes neither a timeout nor a failover", async () => {
  await using member = await memberInThread();
  const { counts, port } = member;
  // Use two names for one member, because a client with a single endpoint never fails over.
  await using client = new Client({ endpoints: [`127.0.0.1:${port}`, `localhost:${port}`] });
  await client.get("k");
  const request = { key: Buffer.from("k"), value: Buffer.from("v") };
  const write = client.connection.unary(KV.method.put, request, { kind: "write", timeoutMs: TIMEOUT_MS });
  await nextTurn(); // the request is sent
  Atomics.wait(counts, 1, 0); // the response is sent
  const connections = counts[0]; // on a busy machine, the client has dialled both names
  stallEventLoop(TIMEOUT_MS + 100);
  assert.equal((await write).header?.revision, 2n);
  await client.get("k");
  assert.equal(counts[0], connections);
});

test("the client still connects after an event loop stall that exceeds the dial timeout", async () => {
  await using member = await memberInThread();
  await using client = new Client({ endpoints: [`127.0.0.1:${member.port}`], dialTimeoutMs: 2000 });
  const read = client.get("k");
  await nextTurn();
  stallEventLoop(2500);
  assert.equal((await read).count, 0);
});

test("a request is sent before a callback that is already queued stalls the event loop", async () => {
  await using member = await memberInThread();
  await using client = new Client({ endpoints: [`127.0.0.1:${member.port}`] });
  await client.get("k");
  const stalled = nextTurn().then(() => Atomics.wait(member.counts, 1, 0, 5000)); // until the response is sent
  await client.put("k", "v");
  assert.notEqual(await stalled, "timed-out");
});

test("`lost` is aborted immediately after a stall that was longer than the lock's TTL", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  const lock = await client.lock("name", { ttlSeconds: 2 });
  assert.equal(lock.lost.aborted, false);
  stallEventLoop(2100);
  assert.equal(lock.lost.aborted, true);
  assert.throws(() => lock.lost.throwIfAborted(), { code: "not-found" });
});

test('a "rerun" job that always stalls for longer than its TTL does not repeat endlessly', async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  let runs = 0;
  const job = ({ signal }: { signal: AbortSignal }) => {
    runs++;
    stallEventLoop(2100);
    signal.throwIfAborted();
  };
  await assert.rejects(client.once("job", job, { ifInterrupted: "rerun", ttlSeconds: 2 }), /blocked; raise ttlSeconds/);
  assert.equal(runs, 3);
});
