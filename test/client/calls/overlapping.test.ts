// Tests concurrent calls on one object: a transaction, a watcher, a lock, or the client's authentication.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { UnreachableError } from "../../../src/client/errors.ts";
import { type Client, op, RpcError, type Transaction } from "../../../src/client/index.ts";
import { connectionOf } from "../../../src/client/internal/index.ts";
import { Testbed } from "../suite/testbed.ts";
import { inMemory } from "../suite/transports.ts";

test("overlapping reads of a transaction see one revision, and no increment is lost", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const [client, other] = [testbed.client(), testbed.client()];
  afterFirstRead(t, client, () => other.txn().do(op.put("a", "100"), op.put("b", "-100")).commit());
  const seen: unknown[] = [];
  await client.transaction(async (tx) => {
    const values = await Promise.all(["a", "b", "a"].map((key) => tx.getText(key)));
    seen.push(values);
    tx.put("a", String(Number(values[0] ?? 0) + 1));
  });
  assert.deepEqual(seen, [
    [undefined, undefined, undefined],
    ["100", "-100", "100"],
  ]);
  assert.equal((await client.getKey("a"))?.text, "101");
});

test("a transaction's pending read ignores its later write, and is validated even if it is not awaited", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const [client, other] = [testbed.client(), testbed.client()];
  afterFirstRead(t, client, () => other.put("k", "theirs"));
  const reads = await client.transaction((tx) => {
    const before = tx.getText("k");
    tx.put("k", "ours");
    return [before, tx.getText("k")];
  });
  assert.deepEqual(await Promise.all(reads), ["theirs", "ours"]);
});

test("a transaction's rejected first read fails alone, but an outage fails all waiting reads until retried", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  await client.put("k", "v");
  const readTwice = (keys: readonly string[]) =>
    client.transaction(async (tx) => {
      const read = () => Promise.all(keys.map((key) => tx.getText(key).catch(({ code }) => code)));
      return [...(await read()), ...(await read())];
    });
  assert.deepEqual(await readTwice(["", "k"]), ["invalid-argument", "v", "invalid-argument", "v"]);
  t.mock.method(connectionOf(client), "request", () => Promise.reject(new UnreachableError([])), { times: 1 });
  assert.deepEqual(await readTwice(["absent", "k"]), ["unavailable", "unavailable", undefined, "v"]);
});

test("a transaction is retried after a compacted tx read, even if caught, but not after other compacted reads", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  await client.put("n", "10");
  for (const handle of [() => "0", () => Promise.reject(new Error("wrapped"))]) {
    let attempts = 0;
    await client.transaction(async (tx) => {
      await tx.get("first");
      if (++attempts === 1) await client.compact((await client.put("other", "")).header.revision);
      tx.put("n", String(Number(await tx.getText("n").catch(handle)) + 1));
    });
  }
  assert.equal((await client.getKey("n"))?.text, "12");
  await assert.rejects(
    client.transaction(() => client.get("n", { revision: 1 })),
    { code: "out-of-range" },
  );
});

test("a read-only transaction is retried after a compacted read, even if it catches the error", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  await client.put("n", "10");
  let attempts = 0;
  const read = await client.transaction(async (tx) => {
    await tx.get("first");
    if (++attempts === 1) await client.compact((await client.put("other", "")).header.revision);
    return await tx.getText("n").catch(() => "the fallback");
  });
  assert.equal(read, "10");
});

test("a transaction whose function writes after it has returned rejects, and commits nothing", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  await client.put("inbox", "message");
  const strays: Record<string, (tx: Transaction) => Promise<unknown>> = {
    "after a read": async (tx) => tx.put("archive", (await tx.getText("inbox")) ?? ""),
    "after two reads": async (tx) => tx.put("archive", `${await tx.getText("inbox")} ${await tx.getText("other")}`),
    "without a request": async (tx) => {
      for (let count = 0; count < 100; count++) await Promise.resolve();
      tx.put("archive", "");
    },
  };
  for (const [name, stray] of Object.entries(strays)) {
    const moved = client.transaction((tx) => {
      void stray(tx);
      tx.delete("inbox");
    });
    await assert.rejects(moved, /^TypeError: tx.put: "archive" .* nothing was written; is an await missing/, name);
    await assert.rejects(
      client.transaction((tx) => void stray(tx)),
      TypeError,
      name,
    );
  }
  assert.deepEqual(
    (await client.get("", { prefix: true })).kvs.map(({ keyText }) => keyText),
    ["inbox"],
  );
});

test("a transaction commits nothing if a read that it did not await is lost in an outage", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const lost = () => sleep(0).then(() => Promise.reject(new RpcError("unavailable", "lost")));
  t.mock.method(connectionOf(client), "request", lost, { times: 1 });
  const moved = client.transaction((tx) => {
    tx.get("inbox").then(
      () => tx.put("archive", ""),
      () => undefined,
    );
    tx.put("moved", "");
  });
  await assert.rejects(moved, { code: "unavailable" });
  assert.equal(await client.getKey("moved"), undefined);
});

test("a write to a transaction throws after its commit, but not after its failure", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const committed = await client.transaction((tx) => tx);
  assert.throws(() => committed.delete("k"), /^TypeError: tx.delete: "k" .* commits without it/);
  const failed = await client.transaction((tx) => Promise.reject(tx)).catch((tx) => tx);
  failed.put("k", "late");
  assert.equal(await client.getKey("k"), undefined);
});

test("concurrent next() calls on a watcher keep their order, and a second loop throws", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const watcher = client.watch("k");
  const changes = watcher[Symbol.asyncIterator]();
  const steps = [changes.next(), changes.next()];
  await Promise.all([watcher.ready(), watcher.ready()]);
  for (const [at, step] of steps.entries()) {
    await client.put("k", `${at}`);
    assert.equal((await step).value?.events[0]?.kv.text, `${at}`);
  }
  await assert.rejects(watcher[Symbol.asyncIterator]().next(), /^TypeError: .* two loops over one watcher/);
  await client.put("k", "last");
  assert.equal((await changes.next()).value?.events[0]?.kv.text, "last");
});

test("concurrent tryLock and once calls of one client succeed only once", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const thrice = <T>(call: () => Promise<T>) => Promise.all([call(), call(), call()]);
  const [lock, ...others] = (await thrice(() => client.tryLock("name"))).filter((one) => one !== undefined);
  await thrice(async () => lock?.release());
  assert.deepEqual([lock?.lost.aborted, others], [false, []]);
  for (const ifInterrupted of ["skip", "rerun"] as const) {
    let runs = 0;
    await thrice(() => client.once(ifInterrupted, () => runs++, { ifInterrupted }));
    assert.equal(runs, 1);
  }
});

test("concurrent calls share one authentication, report their own errors, and refresh a rejected token once", async () => {
  await using testbed = await Testbed.start(inMemory);
  const { auth } = testbed.client();
  await auth.addUser("root", "secret");
  await auth.grantRole("root", "root");
  await auth.enable();
  const stranger = testbed.client({ credentials: { user: "root", password: "wrong" } });
  const errors = await Promise.all(["a", "b"].map((key) => stranger.get(key).catch((error) => error)));
  assert.deepEqual(
    errors.map(({ call }) => call),
    ['Range "a"', 'Range "b"'],
  );

  const root = testbed.client({ credentials: { user: "root", password: "secret" } });
  await root.auth.rotateTokenKey();
  const watchers = ["a", "b", "c"].map((key) => root.watch(key).ready());
  await root.get("k");
  const token = connectionOf(root).token();
  await Promise.all(watchers);
  assert.equal(connectionOf(root).token(), token);
});

/** Runs `interfere` after the member has responded to the client's next call, and before any further call is sent. */
function afterFirstRead(t: TestContext, client: Client, interfere: () => Promise<unknown>): void {
  const connection = connectionOf(client);
  const request = connection.request.bind(connection);
  let first: Promise<Uint8Array> | undefined;
  t.mock.method(connection, "request", (...call: Parameters<typeof request>) => {
    if (first !== undefined) return first.then(() => request(...call));
    first = request(...call).finally(interfere);
    return first;
  });
}
