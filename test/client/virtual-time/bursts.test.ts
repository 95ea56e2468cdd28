// The section "Calls in flight" of docs/reference/client-api.md, with a low limit and a slow member.

import assert from "node:assert/strict";
import { IN_FLIGHT_MAX } from "../../../src/client/connection/call-limiter.ts";
import { type Client, IndeterminateError, KV, RpcError } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import * as clock from "../../../src/client/real-time.ts";
import { SERVERS } from "../imitate-etcd.ts";
import { assertTime, type Program, type Stage, testOnStage } from "./stage.ts";

const LIMIT = 4;
const TIMEOUT_MS = 2000;
const WRITE_MS = 200;
/** These puts take three request timeouts. */
const BURST = (3 * LIMIT * TIMEOUT_MS) / WRITE_MS;

/** Delays each write of the first member, and returns the highest number of concurrent writes so far. */
function slowDown(stage: Stage): () => number {
  const { member } = stage;
  const execute = member.execute.bind(member);
  let [writes, peak] = [0, 0];
  member.execute = async (...args) => {
    peak = Math.max(peak, ++writes);
    await stage.sleep(WRITE_MS);
    writes--;
    return execute(...args);
  };
  return () => peak;
}

async function limitedProgram(stage: Stage, options: Parameters<Stage["program"]>[0] = {}): Promise<Program> {
  const program = stage.program({ requestTimeoutMs: TIMEOUT_MS, ...options });
  connectionOf(program.client).limiters.calls.inFlightMax = { calls: LIMIT, bytes: 10_000 };
  await program.client.increment("ready");
  return program;
}

/** Starts many puts, and resolves with their errors. */
async function burst(client: Client, { length = BURST, value = "v" } = {}): Promise<RpcError[]> {
  const results = await Promise.allSettled(Array.from({ length }, (_, index) => client.put(`bulk/${index}`, value)));
  return results.flatMap((result) => (result.status === "rejected" ? [result.reason] : []));
}

function countIndeterminate(errors: readonly RpcError[]): number {
  return errors.filter((error) => error instanceof IndeterminateError).length;
}

testOnStage("by default, 1,024 calls are sent at once", async (stage) => {
  const peak = slowDown(stage);
  assert.deepEqual(await burst(stage.other, { length: IN_FLIGHT_MAX.calls + 50 }), []);
  assert.equal(peak(), 1024);
});

testOnStage("large requests are limited by their size, and an oversized request is sent alone", async (stage) => {
  const { client } = await limitedProgram(stage);
  const peak = slowDown(stage);
  assert.deepEqual(await burst(client, { length: 5, value: "v".repeat(20_000) }), []);
  assert.equal(peak(), 1);
});

testOnStage("a burst that outlasts the request timeout completes, and the client keeps its lock", async (stage) => {
  const { client } = await limitedProgram(stage);
  const lock = await client.lock("name", { ttlSeconds: 2 });
  const peak = slowDown(stage);
  assert.deepEqual(await burst(client), []);
  assert.deepEqual([peak(), lock.lost.aborted], [LIMIT, false]);
});

testOnStage("the time that it takes to start a burst does not count towards its timeouts", async (stage) => {
  const { client } = await limitedProgram(stage);
  // Virtual time cannot pass in synchronous code. So the client's clock jumps, and then stands still until the virtual
  // time has caught up. The paused member does not respond until then.
  const stallMs = 1.5 * TIMEOUT_MS;
  const { performance } = clock;
  const endMs = performance.now() + stallMs;
  stage.run.inflict({ kind: "pause", target: "m1", ms: stallMs });
  const errors = burst(client);
  using _ = clock.useClock({ ...clock, performance: { now: () => Math.max(endMs, performance.now()) } });
  assert.deepEqual(await errors, []);
});

testOnStage("without responses, queued calls fail as unsent after one request timeout", async (stage) => {
  const program = await limitedProgram(stage);
  const reconnect = program.cutOff();
  const failing = burst(program.client);
  assertTime(await stage.timeOf(failing), TIMEOUT_MS, 0.15 * TIMEOUT_MS);
  const errors = await failing;
  assert.deepEqual([errors.length, countIndeterminate(errors)], [BURST, LIMIT]);
  assert.match(String(errors.at(-1)), /timed out in the client's queue and was not sent/);
  reconnect();
  assert.deepEqual(await burst(program.client), []);
});

testOnStage("queued calls survive a restart that outlasts the dial timeout", async (stage) => {
  const { client } = await limitedProgram(stage, { requestTimeoutMs: 10_000 });
  const errors = burst(client);
  stage.run.inflict({ kind: "crash", target: "m1", ms: 3000 });
  const probesMax = 3;
  assert.ok((await errors).length <= LIMIT + probesMax);
});

testOnStage(
  "writes that are stuck at a hung member do not block calls that another member can serve",
  async (stage) => {
    const { members, leader } = stage.run;
    const followers = members.filter((name) => name !== leader);
    const endpoints = followers.map((name) => `${name}:2379`);
    const { client } = await limitedProgram(stage, { endpoints, requestTimeoutMs: 10_000 });
    stage.run.processes.find(({ name }) => name === followers[0])?.incarnation.pause();
    const errors = burst(client, { length: 5 * LIMIT });
    assertTime(await stage.timeOf(client.get("ready")), 1000, 500);
    assert.equal((await errors).length, LIMIT);
  },
  { size: 3 },
);

testOnStage("a signal, an explicit timeout and close each end a queued call without sending it", async (stage) => {
  const { client } = await limitedProgram(stage);
  slowDown(stage);
  const errors = burst(client);
  const timeToFail = (call: Promise<unknown>, code: string) =>
    stage.timeOf(assert.rejects(call, { name: "RpcError", code }));
  assertTime(await timeToFail(client.put("k", "v", { signal: AbortSignal.abort() }), "cancelled"), 0);
  assertTime(await timeToFail(client.put("k", "v", { signal: AbortSignal.timeout(300) }), "cancelled"), 300);
  const limited = client.connection.unary(KV.method.put, { key: Buffer.from("k") }, { kind: "write", timeoutMs: 2500 });
  assertTime(await timeToFail(limited, "unavailable"), 2500);
  const last = client.put("k", "v");
  client.close();
  assertTime(await timeToFail(last, "cancelled"), 0);
  assert.equal(countIndeterminate(await errors), LIMIT);
  assert.equal(await stage.other.getKey("k"), undefined);
});

for (const server of SERVERS) {
  testOnStage(`time in the queue does not shorten a new TTL (on ${server})`, async (stage) => {
    const { client } = await limitedProgram(stage);
    slowDown(stage);
    if (server === "etcd") stage.imitateEtcd();
    let isLoading = true;
    const load = Array.from({ length: BURST / 2 }, async () => {
      while (isLoading) await client.put("load", "v");
    });
    const [lease, lock] = await Promise.all([
      client.lease(2),
      client.lock("name", { ttlSeconds: 2 }),
      client.put("k", "v", { ttlSeconds: 2 }).then(async () => assert.ok(await stage.other.getKey("k"))),
      client.transaction((tx) => tx.put("t", "v", { ttlSeconds: 2 })),
    ]);
    isLoading = false;
    await Promise.all(load);
    assert.deepEqual([lease.lost.aborted, lock.lost.aborted], [false, false]);
  });
}

testOnStage("time in the queue does not use up the timeout of updates and increments", async (stage) => {
  const { client } = await limitedProgram(stage);
  slowDown(stage);
  const errors = burst(client);
  const cancelled = client.update("k", () => "first", { signal: AbortSignal.timeout(2 * TIMEOUT_MS) });
  const calls = [client.update("k", () => "second"), client.increment("n"), client.increment("n")];
  await Promise.all([assert.rejects(cancelled, RpcError), ...calls]);
  assert.deepEqual(await errors, []);
});

testOnStage("once's completion record, status requests and watches bypass the call queue", async (stage) => {
  const { client } = await limitedProgram(stage);
  slowDown(stage);
  const job = () => ({ errors: burst(client), endedMs: stage.nowMs });
  const running = client.once("job", job, { ifInterrupted: "rerun" });
  await stage.until(async () => (await stage.other.getKey("job")) !== undefined);
  await client.maintenance.status();
  for await (const _ of client.watch("job", { startRevision: 1 })) break;
  const bypassedMs = stage.nowMs;
  const result = await running;
  assert.ok(result.ran);
  assertTime(bypassedMs - result.value.endedMs, WRITE_MS, 300);
  assert.deepEqual(await result.value.errors, []);
});

testOnStage("a once call that is cancelled in the call queue sends no cleanup request", async (stage) => {
  const program = await limitedProgram(stage);
  slowDown(stage);
  program.afterNext("Range", () => void burst(program.client));
  const call = program.client.once("job", () => assert.fail("the job ran"), { signal: AbortSignal.timeout(500) });
  assertTime(await stage.timeOf(assert.rejects(call, { name: "TimeoutError" })), 500);
  assert.deepEqual([program.timesOf("Txn").length, program.timesOf("LeaseRevoke").length], [1, 0]);
});

testOnStage("a separate lease grant that is cancelled in the queue needs no revocation", async (stage) => {
  const program = await limitedProgram(stage);
  const { client } = program;
  slowDown(stage);
  stage.imitateEtcd();
  await client.put("k", "v", { ttlSeconds: 60 }); // the client learns that it must grant leases separately
  const errors = burst(client);
  await assert.rejects(client.put("k", "v", { ttlSeconds: 60, signal: AbortSignal.timeout(500) }), RpcError);
  assert.deepEqual([await errors, program.timesOf("LeaseRevoke")], [[], []]);
});

testOnStage("no slot is lost if a timeout in the queue reveals that a lease has expired", async (stage) => {
  const { client } = await limitedProgram(stage);
  const { lost: signal } = await client.lease(900);
  slowDown(stage);
  const errors = burst(client, { length: LIMIT });
  const calls = [10, 10, TIMEOUT_MS].map((timeoutMs) =>
    client.connection.unary(KV.method.put, { key: Buffer.from("k") }, { kind: "write", timeoutMs, signal }),
  );
  stage.shiftWallClock(901_000); // the next read of the signal aborts it
  await Promise.all([errors, ...calls.map((call) => assert.rejects(call, { code: "cancelled" }))]);
  const peak = slowDown(stage);
  await burst(client, { length: LIMIT });
  assert.equal(peak(), LIMIT);
});

testOnStage("serializable reads keep their place in the queue of a healthy cluster", async (stage) => {
  const { client } = await limitedProgram(stage);
  slowDown(stage);
  const errors = burst(client, { length: 10 * LIMIT });
  const reads = Array.from({ length: 10 * LIMIT }, () => client.getKey(`bulk/${8 * LIMIT}`, { serializable: true }));
  await client.delete("bulk/", { prefix: true });
  assert.ok((await Promise.all(reads)).every(Boolean));
  assert.deepEqual(await errors, []);
});

testOnStage(
  "without a quorum, serializable reads pass the queued writes, which still time out",
  async (stage) => {
    const program = await limitedProgram(stage, { endpoints: ["m1:2379"] });
    const { client } = program;
    stage.partition("m1");
    await stage.until(() => stage.member.leader === 0n);
    const failedAfterMs = stage.timeOf(burst(client));
    for (let round = 0; round < 15; round++) {
      const reads = Array.from({ length: 2 * LIMIT }, () => client.get("ready", { serializable: true }));
      assertTime(await stage.timeOf(Promise.all(reads)), 0, 300);
      await stage.sleep(200);
    }
    assertTime(await failedAfterMs, TIMEOUT_MS, 0.15 * TIMEOUT_MS);
  },
  { size: 3 },
);

testOnStage("the reads that bypass a stuck queue are limited too", async (stage) => {
  const program = await limitedProgram(stage);
  const { client } = program;
  program.cutOff();
  const errors = burst(client);
  let dequeued = 0;
  const read = () =>
    client.connection.unary(KV.method.range, { serializable: true }, { kind: "read", onDequeued: () => dequeued++ });
  const reads = Promise.allSettled(Array.from({ length: 3 * LIMIT }, read));
  await stage.sleep(1500);
  assert.equal(dequeued, LIMIT);
  await Promise.all([errors, reads]);
});
