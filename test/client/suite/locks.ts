// Tests leases, locks and elections. A client must never report that it holds a lock or lease that it has lost.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { UnreachableError } from "../../../src/client/errors.ts";
import { type Client, op, RpcError } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import type { Member } from "../../../src/db/api/index.ts";
import { eventually } from "../../support/eventually.ts";
import { type Route, Testbed, type Transport } from "./testbed.ts";

export function lockTests(transport: Transport): void {
  test("`lost` fires when the client is closed, and not when the lock is released", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const released = await client.lock("released");
    await released.release();
    const held = await client.lock("held");
    const fired = new Promise((resolve) => held.lost.addEventListener("abort", resolve, { once: true }));
    client.close();
    await fired;
    assert.deepEqual([held.lost.aborted, released.lost.aborted], [true, false]);
  });

  test("a cancelled lock() rejects immediately, and its queue entry is removed in the background", async () => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const route = await testbed.addRoute();
    const other = testbed.client(route.options);
    await using _held = await one.lock("name");
    route.hold();
    await assert.rejects(other.lock("name", { signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
    route.release();
    const waiting = other.lock("name", { signal: AbortSignal.timeout(200) });
    await assert.rejects(waiting, { name: "TimeoutError" });
    await awaitQueueLength(one, 1);
  });

  test("a client that is closed while it waits for a lock leaves no queue entry behind", async () => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const other = testbed.client();
    await using _held = await one.lock("name");
    const waiting = other.lock("name");
    await awaitQueueLength(one, 2);
    other.close();
    await assert.rejects(waiting, (error) => error instanceof RpcError && error.code === "cancelled");
    await awaitQueueLength(one, 1);
  });

  test("the wait for a lock survives a compaction and a broken connection", async () => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const route = await testbed.addRoute();
    const other = testbed.client(route.options);
    const held = await one.lock("name");
    const waiting = other.lock("name");
    await awaitQueueLength(one, 2);
    let { header } = await one.put("busy", "1");
    for (let count = 0; count < 5; count++) ({ header } = await one.put("busy", "2"));
    await one.compact(header.revision);
    route.cut();
    await held.release();
    await (await waiting).release();
  });

  test("the wait for a lock survives an outage that is longer than the request timeout", async (t) => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const route = await testbed.addRoute();
    const other = testbed.client({ ...route.options, requestTimeoutMs: 1000 });
    await one.put("name/1", "data, beside which a waiter must read its place");
    const held = await one.lock("name");
    const waiting = other.lock("name");
    waiting.catch(() => undefined); // awaited below
    await awaitQueueLength(one, 3);
    const outage = holdAtNextRead(t, testbed, route); // the waiter's read after its predecessor's key is deleted
    await held.release();
    await outage;
    await assert.rejects(other.get("k"), RpcError);
    route.release();
    await (await waiting).release();
  });

  test("an election observer survives an outage that is longer than the request timeout", async (t) => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const route = await testbed.addRoute();
    const other = testbed.client({ ...route.options, requestTimeoutMs: 1000 });
    const first = await one.campaign("name", "first");
    const leaders = other.observe("name", { signal: new AbortController().signal });
    assert.equal((await leaders.next()).value?.text, "first");
    const outage = holdAtNextRead(t, testbed, route);
    const next = leaders.next();
    next.catch(() => undefined); // awaited below
    await first.resign();
    await outage;
    await assert.rejects(other.get("k"), RpcError);
    route.release();
    await one.campaign("name", "second");
    assert.equal((await next).value?.text, "second");
  });

  test("tryLock doesn't wait, and lockHolder names the holder's process and acquisition time", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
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

  test("a lock whose key is deleted is lost, and writes guarded by lock.held fail", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const lock = await client.lock("name");
    const write = async () => (await client.txn().when(lock.held).do(op.put("k", "v")).commit()).succeeded;
    assert.equal(await write(), true);
    const lost = new Promise((resolve) => lock.lost.addEventListener("abort", resolve, { once: true }));
    await client.delete(lock.key);
    await lost;
    assert.equal(await write(), false);
  });

  test("a holder notices the deletion of its key, even if a compaction has removed the event", async () => {
    await using testbed = await Testbed.start(transport);
    const one = testbed.client();
    const route = await testbed.addRoute();
    const lock = await testbed.client(route.options).lock("name", { ttlSeconds: 1000 });
    route.hold();
    route.cut();
    await one.delete(lock.key);
    await one.put("k", "1");
    await one.compact((await one.put("k", "2")).header.revision);
    route.release();
    await eventually("the lock is lost", () => lock.lost.aborted);
  });

  test("a holder notices the deletion of its key, even if an outage kept its watch from beginning", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const duplex = connectionOf(client).duplex.bind(connectionOf(client));
    const { mock } = t.mock.method(connectionOf(client), "duplex");
    let outages = 1;
    mock.mockImplementation((method, options) =>
      method.name === "Watch" && outages-- > 0 ? Promise.reject(new UnreachableError([])) : duplex(method, options),
    );
    const lock = await client.lock("name", { ttlSeconds: 1000 });
    await client.delete(lock.key);
    await eventually("the lock is lost", () => lock.lost.aborted);
  });

  test("the option holderName replaces the host and the process id", async () => {
    await using testbed = await Testbed.start(transport);
    await testbed.client({ holderName: "worker-1" }).lock("name");
    assert.equal((await testbed.client().lockHolder("name"))?.holder, "worker-1");
  });

  test("a lease grant whose response is lost is retried with the same id, and creates one lease", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const commands = testbed.loseNextWriteResponse(t);
    const lease = await client.lease(30);
    assert.equal(commands(), 2);
    assert.deepEqual(await client.leases(), [lease.id]);
  });

  test("a lock whose request is retried has the revision at which its key was created", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const member: Member = testbed.cluster.at(0).member;
    const execute = member.execute.bind(member);
    const loseAnswer: typeof execute = async (...args) => {
      const result = await execute(...args);
      await execute({ type: "put", request: { key: Buffer.from("other"), value: Buffer.from("") } });
      testbed.route.cut();
      return result;
    };
    t.mock.method(member, "execute").mock.mockImplementationOnce(loseAnswer);
    const lock = await client.lock("name");
    assert.deepEqual([lock.revision, lock.header.revision], [2, 3]);
  });
}

/** Holds the route when the next read reaches the member, and resolves then. */
function holdAtNextRead(t: TestContext, { cluster }: Testbed, route: Route): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const hold = async (): Promise<void> => {
    route.hold();
    resolve();
  };
  t.mock.method(cluster.at(0).member, "linearize", hold, { times: 1 });
  return promise;
}

async function awaitQueueLength(client: Client, length: number): Promise<void> {
  await eventually(
    `the queue has ${length} keys`,
    async () => (await client.get("name/", { prefix: true })).count === length,
  );
}
