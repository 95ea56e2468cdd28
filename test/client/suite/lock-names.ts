// Tests locks and elections whose prefix also contains data keys or other locks. All these tests also run on etcd.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, op } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { holds } from "./once.ts";
import type { Backend } from "./testbed.ts";

export function portableLockNameTests(start: () => Promise<Backend>): void {
  for (const count of [1, 100]) {
    test(`${count} keys of data before and between contenders neither block a lock nor hide its holder`, async () => {
      await using backend = await start();
      const [client, name] = [backend.client(), `names/lock-${count}`];
      await using lease = await client.lease(60);
      await putData(client, count, (at) => `${name}/${at}`);
      await using _nested = await client.lock(`${name}/1`);
      assert.equal(await client.lockHolder(name), undefined);
      const first = await client.tryLock(name);
      assert.ok(first !== undefined);
      await putData(client, count, (at) => `${name}/a${at}`, lease.id);
      const second = client.lock(name, () => holds(client, first.held));
      await eventually(
        "the second is queued",
        async () => (await client.get(`${name}/`, { prefix: true, countOnly: true })).count >= 2 * count + 3,
      );
      assert.deepEqual(
        [await client.tryLock(name), (await client.lockHolder(name))?.revision],
        [undefined, first.revision],
      );
      await first.release();
      assert.equal(await second, false);
    });
  }

  test("a data key under an election's prefix is never reported as the leader", async () => {
    await using backend = await start();
    const [client, name] = [backend.client(), "names/election"];
    await putData(client, 40, (at) => `${name}/${at}`);
    const leaders = client.observe(name);
    const observed = leaders.next();
    assert.equal(await client.leader(name), undefined);
    await client.put(`${name}/41`, "data");
    await using leadership = await client.campaign(name, '{"port":80}');
    assert.equal((await observed).value?.text, '{"port":80}');
    await leaders.return();
    assert.deepEqual(await client.lockHolder(name), {
      holder: undefined,
      since: undefined,
      revision: leadership.revision,
    });
  });

  test("detaching a lock's key from its lease passes the lock from its holder to the next waiter", async () => {
    await using backend = await start();
    const client = backend.client();
    await using lock = await client.lock("names/detached");
    const next = client.lock("names/detached", () => "granted");
    await eventually("it is queued", async () => (await client.get("names/detached/", { prefix: true })).count === 2);
    await client.put(lock.key, "data");
    assert.equal(await next, "granted");
    await eventually("the lock is lost", () => lock.lost.aborted);
    assert.equal((await client.txn().when(lock.held).commit()).succeeded, false);
  });

  test("a leader whose key is detached or deleted learns of its loss, and can't proclaim", async () => {
    await using backend = await start();
    const client = backend.client();
    for (const depose of [(key: string) => client.put(key, "data"), (key: string) => client.delete(key)]) {
      await using first = await client.campaign("names/deposed", "first");
      await depose(first.key);
      await using _second = await client.campaign("names/deposed", "second");
      await assert.rejects(first.proclaim("again"), { code: "failed-precondition" });
      await eventually("the leadership is lost", () => first.lost.aborted);
    }
  });

  test("`held` is true for a name that isn't UTF-8", async () => {
    await using backend = await start();
    const client = backend.client();
    assert.equal(await client.lock(Uint8Array.of(0xff), ({ held }) => holds(client, held)), true);
  });
}

async function putData(client: Client, count: number, keyAt: (at: number) => string, lease = 0n): Promise<void> {
  await client.txn({ do: Array.from({ length: count }, (_, at) => op.put(keyAt(at), "data", { lease })) }).commit();
}
