// A client's locks, leases and jobs on shipped members, in situations that need the exact timing of virtual time.
import assert from "node:assert/strict";
import type { Duplex } from "node:stream";
import type { Client } from "../../../src/client/index.ts";
import type { SeedRun } from "../../../src/lab/engine/index.ts";
import { scenario } from "./scenario.ts";

/** Takes and releases a lock. Its key names its lease. */
const keyOfNextLock = (client: Client, ttlSeconds = 60): Promise<string> =>
  client.lock("job", { ttlSeconds }, ({ key }) => key);

/** Takes locks in quick succession, until the client keeps their lease for the next one. */
async function keyOfSpareLease(client: Client): Promise<string> {
  const keys: string[] = [];
  for (let count = 0; count < 6; count++) keys.push(await keyOfNextLock(client));
  assert.equal(keys[5], keys[4], "the lease is reused");
  return keys[5] ?? "";
}

/** Begins to wait for the lock, and resolves when the waiter is in the queue. */
async function enqueue(run: SeedRun): Promise<{ state: string; readonly giveUp: () => void }> {
  const abort = new AbortController();
  const waiter = { state: "waits", giveUp: () => abort.abort(new Error("gave up")) };
  const lock = run.client().lock("job", { signal: abort.signal });
  void lock.then(() => "holds", String).then((state) => Object.assign(waiter, { state }));
  await run.sleep(1000);
  return waiter;
}

scenario("a waiter doesn't get the lock when only one of the contenders before it has left", async (run, client) => {
  const lock = await client.lock("job");
  const [second, third] = [await enqueue(run), await enqueue(run)];
  second.giveUp();
  await run.sleep(1000);
  assert.equal(third.state, "waits");
  await lock.release();
  await run.sleep(1000);
  assert.equal(third.state, "holds");
});

scenario("a waiter whose key was deleted doesn't get the lock", async (run, client) => {
  const lock = await client.lock("job");
  const waiter = await enqueue(run);
  const { kvs } = await client.get("job/", { prefix: true });
  await client.delete(
    kvs.find(({ createRevision }) => createRevision > lock.revision)?.key ?? assert.fail("no waiter"),
  );
  await lock.release();
  await run.sleep(1000);
  assert.match(waiter.state, /the lease ended while waiting/);
});

scenario("a holder notices a deletion of its key from before its watch began", async (run, client) => {
  const lock = await client.lock("job");
  const heal = run.network.cut((from) => from === "test");
  run.app("operator", ({ client }) => client.delete(lock.key));
  await run.sleep(1000);
  heal();
  await run.sleep(3000);
  assert.equal(lock.lost.aborted, true);
});

scenario("a busy client reuses a lease for no more than a tenth of its TTL", async (run, client) => {
  const keys: string[] = [];
  for (let count = 0; count < 40; count++) {
    keys.push(await keyOfNextLock(client, 5));
    await run.sleep(50);
  }
  const uses = Math.max(...[...Map.groupBy(keys, (key) => key).values()].map(({ length }) => length));
  assert.ok(uses > 1 && uses <= 10, `one lease served ${uses} locks`);
});

scenario("a lock takes a new lease if another client has revoked the spare one", async (run, client) => {
  const operator = run.client();
  await operator.leases();
  const key = await keyOfSpareLease(client);
  await operator.revokeLease(BigInt(`0x${key.slice("job/".length)}`));
  assert.notEqual(await keyOfNextLock(client), key);
});

scenario("a lease isn't reused while a late copy of a request could create its key again", async (run) => {
  const sockets: Duplex[] = [];
  const client = run.client({}, (socket) => sockets.push(socket));
  const key = await keyOfSpareLease(client);
  const retried = keyOfNextLock(client);
  await run.sleep(0.1); // the request has left, and has no answer yet
  for (const socket of sockets) socket.destroy();
  assert.equal(await retried, key);
  assert.notEqual(await keyOfNextLock(client), key);
});

scenario("the time of a lease counts from the request to renew it, not from a late answer", async (run, client) => {
  await client.leases();
  const beganMs = run.nowMs;
  const sleepUntil = (ms: number) => run.sleep(beganMs + ms - run.nowMs);
  const lease = await client.lease(9);
  await sleepUntil(2900);
  const heal = run.network.cut((_from, to) => to === "test");
  await sleepUntil(3400); // the renewal was requested after a third of the TTL
  heal();
  await sleepUntil(5000);
  run.network.cut((from) => from === "test");
  await sleepUntil(11_800);
  assert.equal(lease.lost.aborted, false);
  await sleepUntil(12_200);
  assert.equal(lease.lost.aborted, true);
});

scenario("a lease that the program has closed expires after its TTL", async (run, client) => {
  const [closed, kept] = [await client.lease(3), await client.lease(3)];
  closed.close();
  await run.sleep(5000);
  assert.deepEqual(await client.leases(), [kept.id]);
});

scenario("a job that finishes after its call was cancelled is recorded, even through a short outage", async (run) => {
  const client = run.client({ dialTimeoutMs: 20_000, requestTimeoutMs: 20_000 });
  const cancel = new AbortController();
  const job = async (): Promise<void> => {
    cancel.abort(new Error("enough"));
    for (const target of run.members) run.inflict({ kind: "crash", target, ms: 1000 });
    await run.sleep(500);
  };
  await assert.rejects(client.once("job", job, { ifInterrupted: "rerun", signal: cancel.signal }), /enough/);
  assert.ok(await client.getKey("job"));
});
