// Tests `client.once`: only one of many callers runs the job, and no extra keys or leases remain.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Client, type Comparison, op } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { imitateEtcd } from "../imitate-etcd.ts";
import { type Backend, Testbed, type Transport } from "./testbed.ts";

const MODES = ["skip", "rerun"] as const;
const NOT_RUN = { ran: false };
const RAN = { ran: true, value: "result" };

const job = (): string => "result";
const never = (): never => assert.fail("the job must not run");

/** The tests that also run on etcd. They share its keys and leases with other tests. */
export function portableOnceTests(start: () => Promise<Backend>): void {
  for (const ifInterrupted of MODES) {
    test(`once, ${ifInterrupted}: one of five callers runs the job, and only the key's lease remains`, async () => {
      await using backend = await start();
      const [client, key] = [backend.client(), `once/race-${ifInterrupted}`];
      const earlier = await client.leases();
      const results = await Promise.all(
        Array.from({ length: 5 }, () => backend.client().once(key, job, { ifInterrupted })),
      );
      assert.deepEqual(
        results.filter(({ ran }) => ran),
        [RAN],
      );
      assert.deepEqual(await client.once(key, never, { ifInterrupted }), NOT_RUN);
      const { kvs } = await client.get(key, { prefix: true });
      const lease = kvs[0]?.lease ?? 0n;
      assert.deepEqual([kvs.length, (await client.leaseTime(lease)).grantedTtlSeconds], [1, 86_400]);
      const added = async () => (await client.leases()).filter((id) => !earlier.includes(id));
      await eventually("the losers' leases are revoked", async () => (await added()).length === 1);

      await client.revokeLease(lease); // as after `keepSeconds`
      assert.deepEqual(await client.once(key, job, { ifInterrupted, keepSeconds: Number.POSITIVE_INFINITY }), RAN);
      assert.deepEqual([(await client.getKey(key))?.lease, await added()], [0n, []]);
    });

    test(`once, ${ifInterrupted}: keys that are prefixes of each other are independent`, async () => {
      await using backend = await start();
      const client = backend.client();
      const options = { ifInterrupted, keepSeconds: Number.POSITIVE_INFINITY };
      for (const suffix of ["/lock/a", "/lock", "/a", "", "/"]) {
        assert.deepEqual(await client.once(`once/nested-${ifInterrupted}${suffix}`, job, options), RAN, suffix);
      }
    });

    test(`once, ${ifInterrupted}: a job that throws ${ifInterrupted === "skip" ? "is not rerun" : "runs again"}`, async () => {
      await using backend = await start();
      const [client, key] = [backend.client(), `once/thrown-${ifInterrupted}`];
      const options = { ifInterrupted, keepSeconds: Number.POSITIVE_INFINITY };
      await assert.rejects(client.once(key, never, options), /must not run/);
      assert.deepEqual(await client.once(key, job, options), ifInterrupted === "skip" ? NOT_RUN : RAN);
    });
  }

  test("once, skip: others don't wait for the job, and `held` is true while its key exists", async () => {
    await using backend = await start();
    const [client, key] = [backend.client(), "once/held"];
    const options = { keepSeconds: Number.POSITIVE_INFINITY };
    const result = await client.once(
      key,
      async ({ revision, held }) => {
        assert.deepEqual(await client.once(key, never), NOT_RUN);
        assert.deepEqual([(await client.getKey(key))?.createRevision, await holds(client, held)], [revision, true]);
        await client.delete(key);
        const next = await client.once(key, (turn) => turn.revision > revision, options);
        return [next, await holds(client, held)];
      },
      options,
    );
    assert.deepEqual(result, { ran: true, value: [{ ran: true, value: true }, false] });
  });

  test("once, rerun: a waiting caller also runs the job if the first caller loses its lock", async () => {
    await using backend = await start();
    const [client, key] = [backend.client(), "once/taken-over"];
    const options = { ifInterrupted: "rerun", keepSeconds: Number.POSITIVE_INFINITY } as const;
    const queue = async () => (await client.get(`${key}#once/`, { prefix: true, sortBy: "create" })).kvs;
    let seen: unknown;
    const first = client.once(
      key,
      async ({ held, signal }) => {
        const second = backend.client().once(key, job, options);
        await eventually("the second caller waits", async () => (await queue()).length === 2);
        await client.revokeLease((await queue())[0]?.lease ?? 0n);
        seen = [await second, await holds(client, held)];
        await eventually("the job is told to stop", () => signal.aborted);
      },
      options,
    );
    await assert.rejects(first, { code: "failed-precondition" });
    assert.deepEqual(seen, [RAN, false]);
  });
}

export function onceTests(transport: Transport): void {
  for (const keepSeconds of [60, Number.POSITIVE_INFINITY]) {
    test(`once recognizes its own claim after a lost response, with keepSeconds ${keepSeconds}`, async (t) => {
      await using testbed = await Testbed.start(transport);
      const client = testbed.client();
      const txn = client.txn.bind(client);
      let writes = (): number => 0;
      const loseResponse = () => {
        writes = testbed.loseNextWriteResponse(t);
        return txn();
      };
      t.mock.method(client, "txn", loseResponse, { times: 1 });
      assert.deepEqual(await client.once("k", job, { keepSeconds }), RAN);
      assert.ok(writes() > 1, "the transaction was repeated");
      const lease = (await client.getKey("k"))?.lease;
      await eventually("only the key's lease remains", async () => (await client.leases()).every((id) => id === lease));
      assert.equal(lease === 0n, keepSeconds !== 60);
    });
  }

  test("on etcd, once replaces a lease that expires between its grant and the claim", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    imitateEtcd(t, testbed.cluster.at(0).member);
    const lostGrant = t.mock.method(client.connection, "unary", async () => ({ TTL: 60n }), { times: 1 });
    assert.deepEqual(await client.once("k", job, { keepSeconds: 59.5 }), RAN);
    assert.equal(lostGrant.mock.callCount(), 1);
    assert.equal((await client.leaseTime((await client.getKey("k"))?.lease ?? 0n)).grantedTtlSeconds, 60);
  });

  test("once, skip: cancelling or closing aborts the job's signal, and the call returns the job's result", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const cancel = new AbortController();
    const abortsBy = (key: string, end: () => void, signal?: AbortSignal) =>
      client.once(key, (turn) => [turn.signal.aborted, end(), turn.signal.aborted], { signal });
    const expected = { ran: true, value: [false, undefined, true] };
    assert.deepEqual(await abortsBy("a", () => cancel.abort(new Error("enough")), cancel.signal), expected);
    await assert.rejects(client.once("b", never, { signal: cancel.signal }), /enough/);
    assert.deepEqual(await abortsBy("b", () => client.close()), expected);
    await assert.rejects(client.once("c", never), { code: "cancelled", message: "the client is closed" });
  });

  for (const [keepSeconds, delayedWrite] of [
    [60, 1],
    [Number.POSITIVE_INFINITY, 1],
    [Number.POSITIVE_INFINITY, 2],
  ]) {
    test(`once, skip, keepSeconds ${keepSeconds}: write ${delayedWrite} has no effect if it arrives after a cancellation`, async (t) => {
      await using testbed = await Testbed.start(transport);
      const client = testbed.client();
      const cancel = new AbortController();
      const { member } = testbed.cluster.at(0);
      const execute = member.execute.bind(member);
      let arrive: (() => Promise<unknown>) | undefined;
      let [writes, isRevoked] = [0, false];
      t.mock.method(member, "execute", (...args: Parameters<typeof execute>) => {
        if (args[0].type === "lease-revoke") return execute(...args).finally(() => (isRevoked = true));
        if (args[0].type !== "txn" || ++writes !== delayedWrite) return execute(...args);
        arrive = () => execute(...args);
        cancel.abort(new Error("enough"));
        return new Promise(() => undefined);
      });
      await assert.rejects(client.once("k", never, { keepSeconds, signal: cancel.signal }), /enough/);
      await eventually("the claim's lease is revoked", () => isRevoked);
      await (arrive ?? assert.fail())();
      assert.deepEqual(await client.once("k", job), RAN);
    });
  }

  test("once, skip: a claim that could be cancelled is kept forever, and leaves no lease", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const options = { keepSeconds: Number.POSITIVE_INFINITY, signal: new AbortController().signal };
    assert.deepEqual(await client.once("k", ({ held }) => holds(client, held), options), { ran: true, value: true });
    assert.deepEqual([(await client.getKey("k"))?.lease, await client.leases()], [0n, []]);
  });

  test("once sets its key's TTL both with a signal and with signal: null", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    for (const [key, signal] of Object.entries({ given: new AbortController().signal, none: null as never })) {
      await client.once(key, job, { keepSeconds: 600, signal });
      assert.equal((await client.leaseTime((await client.getKey(key))?.lease ?? 0n)).grantedTtlSeconds, 600);
    }
  });

  test("once rejects invalid arguments before it claims the key", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    for (const keepSeconds of [0, -1, Number.NaN, 1e10]) {
      await assert.rejects(client.once("k", never, { keepSeconds }), /^TypeError: client.once: keepSeconds must be/);
    }
    await assert.rejects(client.once("k", never, { ifInterrupted: "retry" as never }), /one of "skip", "rerun"/);
    await assert.rejects(client.once("k", Promise.resolve() as never), /the job must be a function/);
    await assert.rejects(client.once("", never), { code: "invalid-argument" });
    assert.equal((await client.get("", { prefix: true })).count, 0);
  });
}

export async function holds(client: Client, held: Comparison): Promise<boolean> {
  return (await client.txn().when(held).do(op.put("fenced", "")).commit()).succeeded;
}
