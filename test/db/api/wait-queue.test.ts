// The queue of the Lock and Election services: its cost, and the keys of calls that fail.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createApiHost } from "../../../src/db/api/index.ts";
import { prefixOfName, WaitQueues } from "../../../src/db/api/services/wait-queue.ts";
import { isRefused } from "../../../src/db/mvcc/index.ts";
import { RpcError } from "../../../src/protocol/etcd/index.ts";
import { eventually } from "../../support/eventually.ts";
import { type HostedMember, MemoryCluster, memberInMemory } from "../../support/memory-host.ts";
import { bytes, text } from "./text.ts";

const QUEUE = { key: bytes("q/"), rangeEnd: bytes("q0") };
const TIMEOUT_MS = 60_000;

/** Calls the queue of one member directly, so that a test knows when a failed call has cleaned up. */
function queueOn(hosted: HostedMember) {
  const { member, clock } = hosted;
  const queues = new WaitQueues(member, createApiHost(clock));
  const lock = (lease: bigint) => {
    const cancelled = new AbortController();
    const onCancel = (listener: () => void): void =>
      cancelled.signal.aborted ? listener() : cancelled.signal.addEventListener("abort", listener);
    const call = { requestBytes: 0, metadata: () => undefined, onCancel };
    const acquired = queues.acquire({ prefix: prefixOfName(bytes("q")), lease, what: "mutex" }, call);
    const cancel = (): Promise<void> => {
      cancelled.abort();
      return assert.rejects(acquired, { code: "cancelled" });
    };
    return { acquired, cancel };
  };
  /** The keys, oldest first, each with the number of calls that have written it. */
  const keys = (): string[] => {
    const result = member.watchable.store.range({ ...QUEUE, sortTarget: "create", sortOrder: "ascend" });
    assert.ok(!isRefused(result));
    return result.kvs.map(({ key, version }) => `${text(key)} ${version}`);
  };
  return {
    lock,
    keys,
    has: (...expected: string[]) => eventually("the queue has these keys", () => assert.deepEqual(keys(), expected)),
    unlock: (lease: bigint) =>
      member.execute({ type: "delete-range", request: { key: bytes(`q/${lease.toString(16)}`) } }),
    grant: (count: number) =>
      Promise.all(leases(count).map((id) => member.execute({ type: "lease-grant", id, ttlSeconds: 3600 }))),
  };
}

function leases(count: number): bigint[] {
  return Array.from({ length: count }, (_, at) => BigInt(at + 1));
}

test("a long queue is served in order of arrival, with one watcher and few searches", async (t) => {
  await using hosted = await memberInMemory();
  const { watchable } = hosted.member;
  const queue = queueOn(hosted);
  const all = leases(1100);
  await queue.grant(all.length);
  const ranging = t.mock.method(watchable.store, "ranging");
  const order: bigint[] = [];
  let watchersMax = 0;
  await Promise.all(
    all.toReversed().map(async (lease) => {
      await queue.lock(lease).acquired;
      order.push(lease);
      watchersMax = Math.max(watchersMax, watchable.metrics().watchers);
      await queue.unlock(lease);
    }),
  );
  assert.deepEqual(order, all.toReversed());
  const searches = ranging.mock.calls.filter(({ arguments: [{ rangeEnd }] }) => rangeEnd !== undefined);
  assert.ok(searches.length < 10, `${searches.length} searches`);
  assert.deepEqual([watchersMax, watchable.metrics().streams], [1, 0]);
});

test("waiters notice deletions that were compacted before their watcher saw them", async (t) => {
  await using hosted = await memberInMemory();
  const openStream = t.mock.method(hosted.member.watchable, "openStream");
  const queue = queueOn(hosted);
  await queue.grant(3);
  await queue.lock(1n).acquired;
  const [second, third] = [queue.lock(2n), queue.lock(3n)];
  await queue.has("q/1 1", "q/2 1", "q/3 1");
  const stream = await eventually("the queue is watched", () => openStream.mock.calls[0]?.result ?? false);
  assert.ok(stream.cancel(0));
  await queue.unlock(3n);
  stream.end(0, hosted.member.watchable.store.revision);
  await assert.rejects(third.acquired, /session is expired/);
  await queue.unlock(1n);
  await second.acquired;
});

test("a call that is cancelled while it creates its key does not keep the lock", async () => {
  await using hosted = await memberInMemory();
  const queue = queueOn(hosted);
  await queue.grant(1);
  await queue.lock(1n).cancel();
  assert.deepEqual(queue.keys(), []);
});

test("a cancelled call does not release the lock that its lease already holds", async () => {
  await using hosted = await memberInMemory();
  const queue = queueOn(hosted);
  await queue.grant(1);
  await queue.lock(1n).acquired;
  await queue.lock(1n).cancel();
  assert.deepEqual(queue.keys(), ["q/1 2"]);
});

for (const order of ["first", "second"]) {
  test(`two calls share a key until both have failed, if the ${order} fails first`, async () => {
    await using hosted = await memberInMemory();
    const queue = queueOn(hosted);
    await queue.grant(2);
    await queue.lock(1n).acquired;
    const calls = [queue.lock(2n), queue.lock(2n)];
    if (order === "second") calls.reverse();
    await queue.has("q/1 1", "q/2 2");
    await calls[0]?.cancel();
    assert.deepEqual(queue.keys(), ["q/1 1", "q/2 2"]);
    await calls[1]?.cancel();
    assert.deepEqual(queue.keys(), ["q/1 1"]);
  });
}

test("a retry on another member takes over the key of the first call", async () => {
  await using cluster = await MemoryCluster.start({ size: 2 });
  const [one, two] = [queueOn(cluster.at(0)), queueOn(cluster.at(1))];
  await one.grant(2);
  await one.lock(1n).acquired;
  const first = one.lock(2n);
  await two.has("q/1 1", "q/2 1");
  const retry = two.lock(2n);
  await one.has("q/1 1", "q/2 2");
  await first.cancel();
  assert.deepEqual(one.keys(), ["q/1 1", "q/2 2"]);
  await retry.cancel();
  assert.deepEqual(two.keys(), ["q/1 1"]);
});

test("a removal that fails is repeated", async (t) => {
  await using hosted = await memberInMemory();
  const queue = queueOn(hosted);
  await queue.grant(1);
  const call = queue.lock(1n);
  const noLeader = () => Promise.reject(new RpcError("unavailable", "etcdserver: no leader"));
  t.mock.method(hosted.member, "execute", noLeader, { times: 1 });
  await call.cancel();
  assert.deepEqual(queue.keys(), ["q/1 1"]);
  await queue.has();
});

/** Lets a call time out on the follower m2, which has forwarded the write to the leader but has not applied it. */
async function timeOutAfterForwarding(cluster: MemoryCluster, queue: ReturnType<typeof queueOn>): Promise<void> {
  const follower = cluster.at(1);
  const { listener } = follower;
  const { received } = listener;
  listener.received = () => undefined;
  const failed = assert.rejects(queue.lock(1n).acquired, /request timed out/);
  while (cluster.at(0).member.watchable.store.liveKeys === 0) await nextTurn();
  await follower.isolate();
  listener.received = received;
  follower.clock.skip(TIMEOUT_MS);
  await failed;
}

test("a key that is created by a write that timed out is removed", async () => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [queueOn(cluster.at(0)), queueOn(cluster.at(1))];
  await follower.grant(2);
  await timeOutAfterForwarding(cluster, follower);
  const next = leader.lock(2n);
  await cluster.at(1).rejoin();
  await next.acquired;
  assert.deepEqual(leader.keys(), ["q/2 1"]);
});

test("a write that timed out does not release the lock that a retry has acquired on another member", async (t) => {
  await using cluster = await MemoryCluster.start({ size: 3 });
  const [leader, follower] = [queueOn(cluster.at(0)), queueOn(cluster.at(1))];
  await follower.grant(1);
  await timeOutAfterForwarding(cluster, follower);
  await leader.lock(1n).acquired;
  const execute = t.mock.method(cluster.at(1).member, "execute");
  await cluster.at(1).rejoin();
  await eventually("the follower tries to remove the key", () => execute.mock.callCount() > 0);
  await execute.mock.calls[0]?.result;
  assert.deepEqual(follower.keys(), ["q/1 2"]);
});
