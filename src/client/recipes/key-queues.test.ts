import assert from "node:assert/strict";
import { test } from "node:test";
import * as timers from "node:timers";
import { RpcError } from "../../protocol/etcd/index.ts";
import { ClusterConnection } from "../connection/cluster-connection.ts";
import { IndeterminateError } from "../errors.ts";
import { useClock } from "../real-time.ts";
import { KeyQueues, type QueueTurn } from "./key-queues.ts";

const TIMEOUT_MS = 2000;

/** Creates one key queue with a fake clock that the test advances. The connection is never used. */
function stage() {
  const time = { nowMs: 0 };
  const clock = useClock({ ...timers, performance: { now: () => time.nowMs }, RealDate: Date });
  const queues = new KeyQueues(new ClusterConnection({ endpoints: ["127.0.0.1:1"], requestTimeoutMs: TIMEOUT_MS }));
  const join = <T>(action: (turn: QueueTurn) => Promise<T>, signal?: AbortSignal) => queues.run("k", signal, action);
  const pass = async (ms: number): Promise<void> => {
    await timers.promises.setImmediate();
    time.nowMs += ms;
  };
  return { time, queues, join, pass, [Symbol.dispose]: () => clock[Symbol.dispose]() };
}

test("during an outage, each call in a key queue fails at its own timeout, and unsent calls fail definitively", async () => {
  using staged = stage();
  const { time, join, pass } = staged;
  const hang = (turn: QueueTurn) =>
    turn.ask(async ({ timeMs: endMs }) => {
      await pass(0);
      await pass(0);
      time.nowMs = endMs;
      throw new IndeterminateError("deadline-exceeded", "context deadline exceeded");
    });
  const failure = () => join(hang).catch(({ name }: RpcError) => [name, time.nowMs]);
  const early = [failure(), failure(), failure()];
  await pass(500);
  assert.deepEqual(await Promise.all([...early, failure()]), [
    ["IndeterminateError", 2000],
    ["RpcError", 2000],
    ["RpcError", 2000],
    ["IndeterminateError", 2500],
  ]);
});

test("a key queue does not time out while it receives responses, including rejections", async () => {
  using staged = stage();
  const { time, queues, join, pass } = staged;
  const slow = (at: number) => (turn: QueueTurn) =>
    turn.ask(async ({ timeMs }) => {
      assert.equal(timeMs, time.nowMs + TIMEOUT_MS);
      await pass(TIMEOUT_MS - 1);
      if (at < 3) throw new RpcError("permission-denied", "denied");
      return "done";
    });
  const calls = Array.from({ length: 6 }, (_, at) => join(slow(at)).catch(({ message }: Error) => message));
  assert.deepEqual(await Promise.all(calls), ["denied", "denied", "denied", "done", "done", "done"]);
  await pass(0);
  assert.equal(queues.has("k"), false);
});

test("a key queue's timeout excludes the time between requests, even if a call is cancelled meanwhile", async () => {
  using staged = stage();
  const { time, join, pass } = staged;
  const cancel = new AbortController();
  const ask = (turn: QueueTurn) => turn.ask(async ({ timeMs }) => timeMs - time.nowMs);
  const thinking = join(async (turn) => {
    await ask(turn);
    cancel.abort();
    await pass(10 * TIMEOUT_MS);
    return await ask(turn);
  });
  const cancelled = join((turn) => turn.ask(() => Promise.reject(new RpcError("cancelled", ""))), cancel.signal);
  const waiting = join(ask);
  await assert.rejects(cancelled, { code: "cancelled" });
  assert.deepEqual(await Promise.all([thinking, waiting]), [TIMEOUT_MS, TIMEOUT_MS]);
});

test("a call that is about to expire gets enough time for a response", async () => {
  using staged = stage();
  const { time, join, pass } = staged;
  const fail = () => pass(TIMEOUT_MS - 1).then(() => Promise.reject(new RpcError("unavailable", "no leader")));
  const first = join((turn) => turn.ask(fail));
  const second = join((turn) => turn.ask(async ({ timeMs }) => timeMs - time.nowMs));
  await assert.rejects(first);
  assert.equal(await second, TIMEOUT_MS / 10);
});

test("a call that is cancelled while it waits doesn't block its queue", async () => {
  using staged = stage();
  const { queues, join, pass } = staged;
  const cancel = new AbortController();
  const calls = [join(() => pass(0)), join(() => pass(0), cancel.signal)];
  cancel.abort();
  await Promise.all(calls);
  assert.equal(queues.has("k"), false);
});

test("concurrent calls in key queues are limited per key and per client, but every key makes progress", async () => {
  using staged = stage();
  const started: number[] = [];
  const calls = Array.from({ length: 12 * 150 }, (_, at) => {
    const key = Math.floor(at / 150);
    const action = async (): Promise<void> => {
      started[key] = (started[key] ?? 0) + 1;
    };
    return staged.queues.run(`${key}`, undefined, action, () => true);
  });
  assert.deepEqual(started, [...Array(10).fill(100), 1, 1]);
  await Promise.all(calls);
  assert.deepEqual(started, Array(12).fill(150));
});

test("cancelled calls leave the queue while the call before them is still running", async () => {
  using staged = stage();
  const { queues, join, pass } = staged;
  const canShare = () => true;
  const blocker = Promise.withResolvers<void>();
  const running = queues.run("k", undefined, () => blocker.promise, canShare);
  const cancels = Array.from({ length: 3 }, () => new AbortController());
  const cancelled = cancels.map(({ signal }) => join(() => pass(0), signal));
  for (const at of [1, 2, 0]) cancels[at]?.abort();
  await Promise.all(cancelled);
  // A call can run concurrently with the current call only if no other call is waiting.
  const later = queues.run("k", undefined, async () => "started", canShare);
  assert.equal(await Promise.race([later, pass(0)]), "started");
  blocker.resolve();
  await running;
});

test("a call that times out in the queue explains that in its advice", async () => {
  using staged = stage();
  const { join, pass } = staged;
  const hang = () => pass(TIMEOUT_MS).then(() => Promise.reject(new IndeterminateError("deadline-exceeded", "")));
  const call = () => join((turn) => turn.ask(hang));
  await Promise.all([
    assert.rejects(call(), IndeterminateError),
    assert.rejects(call(), { message: "context deadline exceeded", advice: /in the client's queue/ }),
  ]);
});
