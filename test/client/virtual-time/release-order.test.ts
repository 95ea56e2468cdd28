// The section "Releases" of docs/reference/client-api.md.

import assert from "node:assert/strict";
import { Prng } from "../../../src/base/index.ts";
import { type Client, compare, op } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import { Election, Lock } from "../../../src/protocol/etcd/proto/index.ts";
import { assertTime, type Program, type Stage, testOnStage } from "./stage.ts";

const LIMIT = 4;
const TIMEOUT_MS = 2000;
const WRITE_MS = 200;
/** These puts take two request timeouts. */
const BURST = (2 * LIMIT * TIMEOUT_MS) / WRITE_MS;

type Release = (options?: { signal: AbortSignal }) => Promise<unknown>;

/** Each function creates a key under `name/`, and returns the call that gives it up. */
const OWNERS: Record<string, (client: Client, name: string) => Promise<Release>> = {
  async "lock.release"(client, name) {
    const lock = await client.lock(name, { ttlSeconds: 2 });
    return (options) => lock.release(options);
  },
  async "leadership.resign"(client, name) {
    const leadership = await client.campaign(name, "v", { ttlSeconds: 2 });
    return (options) => leadership.resign(options);
  },
  async "lease.revoke"(client, name) {
    const lease = await client.lease(2, { id: 7n });
    await client.put(`${name}/key`, "", { lease });
    return (options) => lease.revoke(options);
  },
  async "client.revokeLease"(client, name) {
    const lease = await client.grantLease(900);
    await client.put(`${name}/key`, "", { lease });
    return (options) => client.revokeLease(lease, options);
  },
  async Unlock(client, name) {
    const request = { name: Buffer.from(name), lease: (await client.grantLease(900)).id };
    const { key } = await client.connection.unary(Lock.method.lock, request);
    return (options) => client.connection.unary(Lock.method.unlock, { key }, { kind: "write", ...options });
  },
  async Resign(client, name) {
    const request = { name: Buffer.from(name), lease: (await client.grantLease(900)).id };
    const { leader = assert.fail() } = await client.connection.unary(Election.method.campaign, request);
    return (options) => client.connection.unary(Election.method.resign, { leader }, { kind: "write", ...options });
  },
};

const WRITES: readonly ((client: Client, key: string) => Promise<unknown>)[] = [
  (client, key) => client.put(key, "v"),
  (client, key) => client.put(key, "v", { ttlSeconds: 900, signal: new AbortController().signal }),
  (client, key) => client.put(key, "v".repeat(70_000)), // several HTTP/2 frames
  (client, key) => client.txn({ do: [op.put(key, "v")] }).commit(),
  (client) => client.increment("rows/count"),
];

/** Creates a program with a low limit on calls in flight, and delays every write of the member. */
function slowProgram(stage: Stage): Program {
  const { member } = stage;
  const execute = member.execute.bind(member);
  member.execute = async (...args) => (await Promise.all([execute(...args), stage.sleep(WRITE_MS)]))[0];
  const program = stage.program({ requestTimeoutMs: TIMEOUT_MS });
  connectionOf(program.client).limiters.calls.inFlightMax = { calls: LIMIT, bytes: 10_000 };
  return program;
}

function burst(client: Client, length = BURST): Promise<unknown> {
  return Promise.all(Array.from({ length }, (_, index) => client.put(`rows/${index}`, "v")));
}

/** Waits for the deletion of the key with this prefix, and asserts that no row was written after it. */
async function assertReleasedLast(client: Client, prefix: string): Promise<void> {
  const { kvs } = await client.get("rows/", { prefix: true, keysOnly: true });
  for await (const { events } of client.watch(prefix, { prefix: true, startRevision: 1 })) {
    const deletion = events.find(({ type }) => type === "delete");
    if (deletion === undefined) continue;
    const late = kvs.filter(({ modRevision }) => modRevision > deletion.kv.modRevision);
    return assert.equal(late.length, 0, `${late.length} writes followed the release of ${prefix}`);
  }
}

for (const seed of [1, 2]) {
  testOnStage(`no release overtakes an earlier write (seed ${seed})`, async (stage) => {
    const random = new Prng(seed);
    const { client } = seed % 2 === 0 ? await stage.enableAuthentication() : stage.program();
    for (let round = 0; round < 32; round++) {
      const calls = random.pick([1, 3, 8]);
      connectionOf(client).limiters.calls.inFlightMax = { calls, bytes: random.pick([1000, 1_000_000]) };
      let writes: Promise<unknown>[] = [];
      const job = async () => {
        await stage.sleep(random.pick([0, 0, 900, 1500, 5500]));
        const length = random.pick([1, calls - 1, calls, calls + 1, 3 * calls]);
        writes = Array.from({ length }, (_, index) => random.pick(WRITES)(client, `rows/${index}`));
        if (random.chance(0.3)) await writes[0];
      };
      const kind = random.pick([...Object.keys(OWNERS), "elect", "once"]);
      const name = `${round} ${kind}`;
      const release = await OWNERS[kind]?.(client, name);
      if (release !== undefined) await job().then(() => release());
      else if (kind === "elect") await client.elect(name, job);
      else await client.once(name, job, { ifInterrupted: "rerun" });
      await Promise.all(writes);
      await assertReleasedLast(client, name);
    }
  });
}

for (const [method, acquire] of Object.entries(OWNERS)) {
  testOnStage(`an aborted ${method} rejects immediately, and follows a burst that outlasts its TTL`, async (stage) => {
    const { client } = slowProgram(stage);
    const release = await acquire(client, "name");
    const writes = burst(client);
    const aborted = release({ signal: AbortSignal.timeout(100) });
    assertTime(await stage.timeOf(assert.rejects(aborted, { name: "IndeterminateError", code: "cancelled" })), 100);
    await writes;
    assertTime(await stage.timeOf(assertReleasedLast(client, "name")), 0, 300);
  });

  testOnStage(`close cancels the unsent writes, and sends a waiting ${method}`, async (stage) => {
    const { client } = slowProgram(stage);
    const release = await acquire(client, "name");
    const calls = [burst(client), release()].map((call) => assert.rejects(call, { code: "cancelled" }));
    await stage.sleep(WRITE_MS / 2);
    client.close();
    assertTime(await stage.timeOf(Promise.all([...calls, stage.untilKeys("name", 0)])), 0);
    assert.equal((await stage.other.get("rows/", { prefix: true })).count, LIMIT);
  });
}

testOnStage("a release waits neither for responses, nor for callbacks, nor for later calls", async (stage) => {
  const { client } = slowProgram(stage);
  const lock = await client.lock("name");
  const callback = Promise.withResolvers<string>();
  const blocked = [client.update("n", () => callback.promise), client.increment("n")];
  await stage.sleep(100);
  const [earlier, released, later] = [burst(client, 2 * LIMIT), lock.release(), burst(client)];
  assertTime(await stage.timeOf(released), 2 * WRITE_MS);
  callback.resolve("1");
  await Promise.all([earlier, later, ...blocked]);
});

testOnStage("a release follows increments that wait in their key's queue", async ({ other: client }) => {
  const increments = await client.lock("name", () => Array.from({ length: 150 }, () => client.increment("rows/n")));
  await Promise.all(increments);
  await assertReleasedLast(client, "name");
});

testOnStage("in an outage, a release fails after one timeout, and is retried in the background", async (stage) => {
  const program = slowProgram(stage);
  const lock = await program.client.lock("name", { ttlSeconds: 900 });
  const reconnect = program.cutOff();
  const writes = assert.rejects(burst(program.client));
  await stage.sleep(500);
  assertTime(await stage.timeOf(assert.rejects(lock.release())), TIMEOUT_MS);
  reconnect();
  await Promise.all([writes, stage.untilKeys("name", 0)]);
});

testOnStage("a cancelled waiter leaves without waiting for earlier writes", async (stage) => {
  const { client } = slowProgram(stage);
  await stage.other.lock("name");
  const waiter = client.lock("name", { signal: AbortSignal.timeout(1000) });
  const writes = burst(client);
  await assert.rejects(waiter);
  assertTime(await stage.timeOf(stage.untilKeys("name", 1)), 0);
  await writes;
});

function increments(client: Client, length: number): Promise<unknown> {
  return Promise.all(Array.from({ length }, () => client.increment("n")));
}

const BACKLOGS: Record<string, (client: Client) => Promise<unknown>> = {
  "a large put": (client) => client.put("large", "v".repeat(1_200_000)),
  "queued puts": (client) => {
    connectionOf(client).limiters.calls.inFlightMax = { calls: LIMIT, bytes: 10_000 };
    return burst(client);
  },
  "queued increments": (client) => increments(client, 250),
};

for (const [backlog, start] of Object.entries(BACKLOGS)) {
  testOnStage(
    `a release does not wait for ${backlog} at a member that the client has left`,
    async (stage) => {
      const { client } = stage.program();
      const locks = [await client.lock("before"), await client.lock("after")];
      stage.run.network.cut((...ends) => ends.includes("m1") && ends.some((name) => name.startsWith("program")));
      for (const lock of locks) {
        start(client).catch(() => undefined);
        await stage.sleep(50);
        assertTime(await stage.timeOf(lock.release()), 0, 2000);
      }
      client.close();
    },
    { size: 3 },
  );
}

testOnStage("a release does not deadlock with increments that fall back to updates", async (stage) => {
  stage.imitateEtcd();
  const lock = await stage.other.lock("name");
  assertTime(await stage.timeOf(Promise.all([increments(stage.other, 3), lock.release()])), 0, 500);
});

testOnStage("a release that has waited on a live connection has time to reconnect", async (stage) => {
  const program = stage.program({ dialTimeoutMs: 200 });
  const { client } = program;
  const lock = await client.lock("name");
  const finishWrite = connectionOf(client).unsentWrites.add();
  const released = lock.release();
  await stage.sleep(500);
  program.disconnect();
  await stage.sleep(10);
  finishWrite();
  await released;
});

testOnStage("a waiting release does not change the error of an aborted tryLock", async ({ other: client }) => {
  const lock = await client.lock("name");
  const earlier = Promise.all([increments(client, 250), lock.release()]);
  const controller = new AbortController();
  const attempt = client.tryLock("unrelated", { signal: controller.signal });
  controller.abort();
  await assert.rejects(attempt, { name: "RpcError", code: "cancelled" });
  await earlier;
});

testOnStage("a waiting release does not delay later writes", async ({ other: client }) => {
  const lock = await client.lock("name");
  const [, , { header }] = await Promise.all([increments(client, 500), lock.release(), client.put("later", "v")]);
  assert.equal((await client.get("name/", { prefix: true, revision: header.revision })).count, 1);
});

testOnStage("a backlog of increments of many keys does not become requests all at once", async (stage) => {
  const { client } = stage.program();
  await client.increment("n");
  const connection = connectionOf(client);
  const request = connection.request.bind(connection);
  let [requests, requestsMax] = [0, 0];
  connection.request = (...args) => {
    requestsMax = Math.max(requestsMax, ++requests);
    return request(...args).finally(() => requests--);
  };
  await Promise.all(Array.from({ length: 3000 }, (_, index) => client.increment(`hits/${index % 20}`)));
  assert.ok(requestsMax < 1100, `${requestsMax} requests existed at once`);
});

const SLOW_DRAINS: Record<
  string,
  (client: Client, think: () => Promise<void>, signal: AbortSignal) => Promise<unknown>
> = {
  async "compare-and-swap"(client, think, signal) {
    for (let succeeded = false; !succeeded;) {
      const { modRevision } = (await client.getKey("hits")) ?? assert.fail();
      await think();
      const txn = client.txn().when(compare.modRevision("hits", "=", modRevision));
      ({ succeeded } = await txn.do(op.put("hits", "0")).commit({ signal }));
    }
  },
  transaction: (client, think, signal) =>
    client.transaction(
      async (tx) => {
        await tx.get("hits");
        await think();
        tx.put("hits", "0");
      },
      { signal },
    ),
  "transaction with a TTL": (client, think, signal) =>
    client.transaction(
      async (tx) => {
        await Promise.all([tx.get("hits"), tx.get("misses")]);
        await think();
        tx.put("misses", "0", { ttlSeconds: 900 });
      },
      { signal },
    ),
};

for (const [kind, drain] of Object.entries(SLOW_DRAINS)) {
  testOnStage(`a slow ${kind} commits although its client increments and uses locks`, async (stage) => {
    const { other: client } = stage;
    let isRunning = true;
    const repeat = async (action: () => Promise<unknown>) => {
      while (isRunning) await action();
    };
    const calls = [client.increment("misses"), client.increment("hits")];
    const loops = [
      repeat(() => {
        for (let count = 0; count < 12; count++) calls.push(client.increment("hits"));
        return stage.sleep(20);
      }),
      ...["a", "b", "c"].map((name) => repeat(() => client.lock(name, () => stage.sleep(50)))),
    ];
    await stage.sleep(300);
    await drain(client, () => stage.sleep(250), AbortSignal.timeout(6000)).finally(() => (isRunning = false));
    await Promise.all([...loops, ...calls]);
  });
}
