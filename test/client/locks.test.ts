// What a program knows of its locks: never less than the cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, type ConnectionOptions, op, RpcError } from "../../src/client/index.ts";
import { type ServedMember, serveMember } from "../api/memory-member.ts";
import { Cable } from "../support/cable.ts";
import { eventually } from "../support/eventually.ts";

/** A client over a cable of its own. */
async function clientOf(served: ServedMember, options: Omit<ConnectionOptions, "endpoints"> = {}) {
  const cable = await Cable.to(served.address);
  const client = new Client({ endpoints: [cable.endpoint], ...options });
  return {
    client,
    cable,
    [Symbol.asyncDispose]: async () => {
      client.close();
      await cable[Symbol.asyncDispose]();
    },
  };
}

/** Resolves when a read has come to the member: its answer does not pass the cable, nor does anything else. */
function holdAtNextRead({ member }: ServedMember, cable: Cable): Promise<void> {
  const { linearize } = member;
  return new Promise((resolve) => {
    member.linearize = async () => {
      member.linearize = linearize;
      cable.hold();
      resolve();
    };
  });
}

async function placesOf(served: ServedMember, name: string): Promise<number> {
  await using client = new Client({ endpoints: [served.address] });
  return (await client.get(`${name}/`, { prefix: true })).count;
}

test("`lost` is true at the first look after a standstill that was longer than the lock's time", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  const lock = await client.lock("name", { ttlSeconds: 2 });
  assert.equal(lock.lost.aborted, false);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2100);
  assert.equal(lock.lost.aborted, true);
  assert.throws(() => lock.lost.throwIfAborted(), { code: "not-found" });
});

test("`lost` fires when the client is closed, and not when the lock is released", async () => {
  await using served = await serveMember();
  const client = new Client({ endpoints: [served.address] });
  const released = await client.lock("released");
  await released.release();
  const held = await client.lock("held");
  const fired = new Promise((resolve) => held.lost.addEventListener("abort", resolve, { once: true }));
  client.close();
  await fired;
  assert.deepEqual([held.lost.aborted, released.lost.aborted], [true, false]);
});

test("a lock() that is given up rejects at once, and its place is removed in the background", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await using other = await clientOf(served);
  await using _held = await one.client.lock("name");
  other.cable.hold();
  await assert.rejects(other.client.lock("name", { signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
  other.cable.release();
  const waiting = other.client.lock("name", { signal: AbortSignal.timeout(200) });
  await assert.rejects(waiting, { name: "TimeoutError" });
  await eventually("the waiter has left the queue", async () => (await placesOf(served, "name")) <= 1);
});

test("a client that is closed while it waits for a lock leaves no place behind", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await using other = await clientOf(served);
  await using _held = await one.client.lock("name");
  const waiting = other.client.lock("name");
  await eventually("the waiter is queued", async () => (await placesOf(served, "name")) >= 2);
  other.client.close();
  await assert.rejects(waiting, (error) => error instanceof RpcError && error.code === "cancelled");
  await eventually("the waiter has left the queue", async () => (await placesOf(served, "name")) <= 1);
});

test("who waits for a lock goes on waiting when the history is compacted and the connection breaks", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await using other = await clientOf(served);
  const held = await one.client.lock("name");
  const waiting = other.client.lock("name");
  await eventually("the waiter is queued", async () => (await placesOf(served, "name")) >= 2);
  let { header } = await one.client.put("busy", "1");
  for (let count = 0; count < 5; count++) ({ header } = await one.client.put("busy", "2"));
  await one.client.compact(header.revision);
  other.cable.cut();
  await held.release();
  await (await waiting).release();
});

test("who waits for a lock goes on waiting when the cluster is away for longer than a call may take", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await using other = await clientOf(served, { requestTimeoutMs: 1000 });
  const held = await one.client.lock("name");
  const looked = holdAtNextRead(served, other.cable); // it has its place then, and looks who comes before
  const waiting = other.client.lock("name");
  waiting.catch(() => undefined); // told below
  await looked;
  await assert.rejects(other.client.get("k"), RpcError);
  other.cable.release();
  await held.release();
  await (await waiting).release();
});

test("so does who observes an election", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await using other = await clientOf(served, { requestTimeoutMs: 1000 });
  const first = await one.client.campaign("name", "first");
  const leaders = other.client.observe("name", { signal: new AbortController().signal });
  assert.equal((await leaders.next()).value?.text, "first");
  const looked = holdAtNextRead(served, other.cable);
  const next = leaders.next();
  next.catch(() => undefined); // told below
  await first.resign();
  await looked;
  await assert.rejects(other.client.get("k"), RpcError);
  other.cable.release();
  await one.client.campaign("name", "second");
  assert.equal((await next).value?.text, "second");
});

test("a grant whose answer is lost is repeated under the same id: one lease, whose time began with the first request", async () => {
  await using served = await serveMember();
  await using one = await clientOf(served);
  await one.client.leases();
  const { execute } = served.member;
  let commands = 0;
  served.member.execute = (command) => {
    if (++commands > 1) return execute.call(served.member, command);
    return execute.call(served.member, command).then((result) => {
      one.cable.cut(); // carried out, and the answer does not arrive
      return result;
    });
  };
  await using lease = await one.client.lease(30);
  assert.equal(commands, 2);
  assert.deepEqual(await one.client.leases(), [lease.id]);
});

test("tryLock says at once whether the lock is free, and who holds it, since when", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  const before = Date.now();
  const lock = await client.tryLock("name");
  assert.ok(lock !== undefined);
  assert.equal(await client.tryLock("name"), undefined);
  const holder = await client.lockHolder("name");
  assert.deepEqual([holder?.holder?.endsWith(`:${process.pid}`), holder?.revision], [true, lock.revision]);
  assert.ok((holder?.since?.getTime() ?? 0) >= before);
  await lock.release();
  assert.equal(await client.lockHolder("name"), undefined);
});

test("a lock whose key is deleted is lost, and nothing is written under it any more", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: [served.address] });
  const lock = await client.lock("name");
  const write = async () => (await client.txn().when(lock.held).do(op.put("k", "v")).commit()).succeeded;
  assert.equal(await write(), true);
  const lost = new Promise((resolve) => lock.lost.addEventListener("abort", resolve, { once: true }));
  await client.delete(lock.key);
  await lost;
  assert.equal(await write(), false);
});
