// Tests `client.elect`: when its callback runs, when the callback must stop, and how the call settles.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client, KeyValue, Turn } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { holds } from "./once.ts";
import { type Backend, Testbed, type Transport } from "./testbed.ts";

/** The tests that also run on etcd. */
export function portableElectTests(start: () => Promise<Backend>): void {
  test("elect settles with its callback's outcome, and the next candidate becomes the leader", async () => {
    await using backend = await start();
    const [client, name] = [backend.client(), "elect/settled"];
    const log: string[] = [];
    let second: Promise<string> | undefined;
    const first = client.elect(name, async ({ revision }) => {
      const [own] = await queueOf(client, name);
      assert.equal((await client.leaseTime(own?.lease ?? 0n)).grantedTtlSeconds, 15);
      second = backend.client().elect(name, (turn) => {
        log.push(`second has the greater token: ${turn.revision > revision}`);
        return "result";
      });
      await awaitCandidates(client, name, 2);
      log.push("first ends");
      throw new Error("the duty failed");
    });
    await assert.rejects(first, /the duty failed/);
    assert.equal(await second, "result");
    assert.deepEqual([log, await queueOf(client, name)], [["first ends", "second has the greater token: true"], []]);
  });

  test("after losing leadership, elect reruns a callback that throws, and rejects if it returns", async () => {
    await using backend = await start();
    const [client, name] = [backend.client(), "elect/lost"];
    const log: unknown[] = [];
    const elected = client.elect(name, async ({ signal, held }) => {
      const before = await holds(client, held);
      await client.delete(`${name}/`, { prefix: true });
      await eventually("the signal is aborted", () => signal.aborted);
      // The queue is empty, because elect campaigns again only after this callback has settled.
      if (log.push([before, await holds(client, held), await queueOf(client, name)]) === 1) signal.throwIfAborted();
      return "result";
    });
    await assert.rejects(elected, { code: "failed-precondition", message: /to lead again, throw/ });
    const turn = [true, false, []];
    assert.deepEqual(log, [turn, turn]);
  });

  test("a cancelled elect holds the lock until its callback returns, then releases the lock and rejects", async () => {
    await using backend = await start();
    const [client, name] = [backend.client(), "elect/cancelled"];
    const [cancel, reason] = [new AbortController(), new Error("enough")];
    let seen: unknown;
    const duty = async ({ signal, held }: Turn): Promise<void> => {
      cancel.abort(reason);
      seen = [signal.reason, await holds(client, held)];
    };
    await assert.rejects(client.elect(name, duty, { signal: cancel.signal }), reason);
    assert.deepEqual([seen, await queueOf(client, name)], [[reason, true], []]);
  });
}

export function electTests(transport: Transport): void {
  test("closing the client rejects the leader's call and the candidates' calls", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    let turns = 0;
    const duty = async ({ signal }: Turn): Promise<void> => {
      turns++;
      await eventually("the signal is aborted", () => signal.aborted);
    };
    const closed = { code: "cancelled", message: "the client is closed" };
    const rejected = [1, 2].map(() => assert.rejects(client.elect("name", duty), closed));
    await awaitCandidates(client, "name", 2);
    await eventually("one leads", () => turns === 1);
    client.close();
    await Promise.all(rejected);
    assert.equal(turns, 1);
  });

  test("an elect candidate rejoins the queue if its lease is revoked, and leaves if it is cancelled", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const lock = await client.lock("name");
    const staying = client.elect("name", () => "result");
    await awaitCandidates(client, "name", 2);
    const cancel = new AbortController();
    const leaving = client.elect("name", () => assert.fail("it must not lead"), { signal: cancel.signal });
    await awaitCandidates(client, "name", 3);
    cancel.abort(new Error("enough"));
    await assert.rejects(leaving, /enough/);
    await client.revokeLease((await queueOf(client, "name"))[1]?.lease ?? 0n);
    await lock.release();
    assert.equal(await staying, "result");
  });
}

async function queueOf(client: Client, name: string): Promise<readonly KeyValue[]> {
  return (await client.get(`${name}/`, { prefix: true, sortBy: "create" })).kvs;
}

async function awaitCandidates(client: Client, name: string, count: number): Promise<void> {
  await eventually(`${count} candidates are queued`, async () => (await queueOf(client, name)).length === count);
}
