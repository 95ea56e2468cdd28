// Tests that the client fails over from a hung member, and does not fail over unnecessarily.
import assert from "node:assert/strict";
import type net from "node:net";
import { describe, test } from "node:test";
import { Liveness } from "../../../src/client/grpc/liveness.ts";
import { Client, type ConnectionOptions, IndeterminateError } from "../../../src/client/index.ts";
import { KV } from "../../../src/protocol/etcd/proto/index.ts";
import { Cable } from "../../support/cable.ts";
import { type ServedMember, serveMember } from "../../support/memory-host.ts";
import { FakeMember } from "../fake-member.ts";

interface Two extends AsyncDisposable {
  readonly cables: readonly [Cable, Cable];
  readonly endpoints: readonly string[];
}

/** Creates two proxies to one member, which act as two members of a cluster that can hang independently. */
async function twoProxies(served: ServedMember): Promise<Two> {
  const cables = [await Cable.to(served.address), await Cable.to(served.address)] as const;
  return {
    cables,
    endpoints: cables.map(({ endpoint }) => endpoint),
    [Symbol.asyncDispose]: async () => {
      for (const cable of cables) await cable[Symbol.asyncDispose]();
    },
  };
}

/** Returns a client that is connected through the first proxy. On a busy machine, the second could otherwise win. */
async function connectToFirst({ cables, endpoints }: Two, options: Partial<ConnectionOptions> = {}): Promise<Client> {
  const client = new Client({ endpoints, dialTimeoutMs: 10_000, ...options });
  cables[1].connectionsMax = 0;
  await client.get("k");
  cables[1].connectionsMax = Number.POSITIVE_INFINITY;
  return client;
}

test("a client whose first endpoint hangs connects to the second endpoint", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  ways.cables[0].hold();
  await using client = new Client({ endpoints: ways.endpoints });
  await client.put("k", "v");
  ways.cables[0].release();
  while (ways.cables[0].open > 0) await new Promise((resolve) => setImmediate(resolve)); // wait until it is closed
});

test("when the current member hangs, reads fail over and an in-flight write keeps waiting for its response", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  await using client = await connectToFirst(ways);
  await client.put("k", "v");
  ways.cables[0].hold();
  const write = client.put("k", "late");
  assert.equal((await client.getKey("k"))?.text, "v");
  await client.put("other", "v");
  ways.cables[0].release();
  await write;
  assert.equal((await client.getKey("k"))?.text, "late");
});

/** Repeats `call` until it succeeds, tolerating up to `failuresMax` failures. */
async function untilAnswered(call: () => Promise<unknown>, failuresMax: number): Promise<void> {
  for (let failures = 0; ; failures++) {
    try {
      await call();
      return;
    } catch (error) {
      if (failures >= failuresMax) throw error;
    }
  }
}

describe("failover when every call is aborted before the liveness timeout", { concurrency: true }, () => {
  const calls: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
    "reads with a signal": (client) => client.get("k", { signal: AbortSignal.timeout(200) }),
    "writes with a signal": (client) => client.put("k", "v", { signal: AbortSignal.timeout(200) }),
    "reads with a timeout": ({ connection }) =>
      connection.unary(KV.method.range, { key: Buffer.from("k") }, { kind: "read", timeoutMs: 200 }),
  };
  for (const [name, call] of Object.entries(calls)) {
    test(`${name} fail over from a hung member`, async () => {
      await using served = await serveMember();
      await using ways = await twoProxies(served);
      await using client = await connectToFirst(ways);
      ways.cables[0].hold();
      await untilAnswered(() => call(client), 50);
    });

    test(`${name} fail over from a member that responds only to pings`, async () => {
      await using deaf = await FakeMember.start({ range: () => "silence", put: () => "silence" });
      await using served = await serveMember();
      await using client = new Client({ endpoints: [deaf.endpoint, served.address] });
      await untilAnswered(() => call(client), 50);
    });
  }

  test("a single aborted call triggers failover, even if the client is then idle", { timeout: 30_000 }, async () => {
    await using served = await serveMember();
    await using ways = await twoProxies(served);
    const closed = Promise.withResolvers<void>();
    ways.cables[0].tap = (near) => near.on("close", () => closed.resolve());
    await using client = await connectToFirst(ways);
    ways.cables[0].swallow();
    await assert.rejects(client.get("k", { signal: AbortSignal.timeout(10) }), { code: "cancelled" });
    await closed.promise;
    await client.put("k", "v");
    assert.equal(ways.cables[1].connections, 1);
  });
});

test("a watch fails over from a hung member without losing events", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  await using client = await connectToFirst(ways);
  await using other = new Client({ endpoints: [served.address] });
  await using watcher = client.watch("k");
  await watcher.ready();
  ways.cables[0].hold();
  await other.put("k", "while it hangs");
  await client.get("k"); // the response is late, so the member is pinged
  for await (const { events } of watcher) {
    assert.deepEqual(
      events.map(({ kv }) => kv.text),
      ["while it hangs"],
    );
    break;
  }
});

test("creating a watch starts a liveness check, as a unary call does", async (t) => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  await using client = await connectToFirst(ways);
  const began = t.mock.method(Liveness.prototype, "began");
  ways.cables[0].forget();
  await client.watch("k").ready();
  await client.watch("beside it").ready();
  assert.deepEqual(
    began.mock.calls.map(({ arguments: [, owed] }) => owed),
    ["answers", "answers", "start"],
  );
});

test("a watch fails over from a member that responds only to pings", async () => {
  await using deaf = await FakeMember.start({});
  await using served = await serveMember();
  await using client = new Client({ endpoints: [deaf.endpoint, served.address], requestTimeoutMs: 4000 });
  await client.watch("k").ready();
});

test("a read is not retried at another member after half its timeout if its response is already arriving", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  const accepted = Promise.withResolvers<net.Socket>();
  ways.cables[0].tap = (_near, far) => accepted.resolve(far);
  await using client = await connectToFirst(ways, { dialKeepAliveTimeMs: 60_000 });
  await client.put("k", Buffer.alloc(1_000_000));
  const far = await accepted.promise;
  const read = client.connection.unary(KV.method.range, { key: Buffer.from("k") }, { kind: "read", timeoutMs: 4000 });
  far.on("data", function pauseOnce(bytes: Uint8Array) {
    if (bytes.length < 1000) return;
    far.off("data", pauseOnce).pause();
    setTimeout(() => far.resume(), 2100);
  });
  await read;
  assert.equal(ways.cables[1].connections, 0);
});

test("a signal cancels a call that is waiting for authentication, and the call is not sent", {
  timeout: 30_000,
}, async () => {
  await using served = await serveMember();
  await using cable = await Cable.to(served.address);
  cable.hold();
  const timeouts = { dialTimeoutMs: 600_000, requestTimeoutMs: 600_000 };
  await using client = new Client({
    endpoints: [cable.endpoint],
    credentials: { user: "u", password: "p" },
    ...timeouts,
  });
  const signal = AbortSignal.timeout(10);
  const cancelled = { name: "RpcError", code: "cancelled" };
  await Promise.all([
    assert.rejects(client.put("k", "v", { signal }), cancelled),
    assert.rejects(client.watch("k", { signal }).ready(), cancelled),
  ]);
});

test("rejected calls, cancelled calls and closed watches do not cause a failover", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  await using client = await connectToFirst(ways);
  await assert.rejects(client.put("", "v"), { code: "invalid-argument" });
  await assert.rejects(client.revokeLease(5n), { code: "not-found" });
  await using watcher = client.watch("k");
  await watcher.ready();
  setImmediate(() => watcher.close());
  for await (const _ of watcher) assert.fail("nothing happened");
  ways.cables[0].hold();
  const given = new AbortController();
  const read = client.get("k", { signal: given.signal });
  given.abort();
  await assert.rejects(read, { code: "cancelled" });
  ways.cables[0].release();
  await client.get("k");
  assert.deepEqual([ways.cables[0].connections, ways.cables[1].connections], [1, 0]);
});

test("a cancelled write is reset: a hung member that hasn't read it doesn't apply it when it resumes", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  await using client = await connectToFirst(ways);
  await client.put("k", "v");
  ways.cables[0].hold();
  const error = await client.put("k", "old", { signal: AbortSignal.timeout(50) }).catch((error: unknown) => error);
  assert.ok(error instanceof IndeterminateError);
  await client.get("k"); // finds out that the member hangs
  await client.put("k", "new");
  ways.cables[0].release();
  while (ways.cables[0].open > 0) await new Promise((resolve) => setImmediate(resolve));
  assert.equal((await client.getKey("k"))?.text, "new");
  assert.equal(served.member.watchable.store.revision, 3);
});

test("closing a watch while it connects ends its iteration and rejects ready()", async () => {
  await using served = await serveMember();
  await using ways = await twoProxies(served);
  for (const cable of ways.cables) cable.hold();
  await using client = new Client({ endpoints: ways.endpoints });
  const watcher = client.watch("k");
  const iterated = (async () => {
    for await (const _ of watcher) assert.fail("nothing happened");
  })();
  const isReady = watcher.ready();
  watcher.close();
  await iterated;
  await assert.rejects(isReady, { code: "cancelled" });
});

test("the client opens more connections when it reaches the stream limit", async () => {
  await using served = await serveMember({ streamsMax: 3 });
  await using ways = await twoProxies(served);
  await using client = new Client({ endpoints: [ways.endpoints[0] ?? ""] });
  const watchers = Array.from({ length: 8 }, () => client.watch("k"));
  await Promise.all(watchers.map((watcher) => watcher.ready()));
  assert.equal(ways.cables[0].open, 3);
});
