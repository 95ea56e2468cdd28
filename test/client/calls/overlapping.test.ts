// Tests concurrent calls on one object: a transaction, a watcher, a lock, or the client's authentication.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { UnreachableError } from "../../../src/client/errors.ts";
import { type Client, op } from "../../../src/client/index.ts";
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

test("writes after a transaction has finished are not applied, and cause one warning per transaction", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  await client.transaction((tx) => void tx.get("a").then(() => tx.put("a", "late")));
  const finished = await client.transaction((tx) => tx);
  finished.delete("b");
  finished.put("c", "late");
  assert.deepEqual(
    mock.calls.map(({ arguments: [text] }) => String(text).split(",")[0]),
    ['tx.put: the write of "a" is not applied', 'tx.delete: the write of "b" is not applied'],
  );
  assert.equal((await client.get("", { prefix: true })).count, 0);
});

test("concurrent next() calls on a watcher keep their order, and a second loop causes a warning", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const watcher = client.watch("k");
  const changes = watcher[Symbol.asyncIterator]();
  const steps = [changes.next(), changes.next()];
  await Promise.all([watcher.ready(), watcher.ready()]);
  for (const [at, step] of steps.entries()) {
    await client.put("k", `${at}`);
    assert.equal((await step).value?.events[0]?.kv.text, `${at}`);
  }
  const last = Promise.all([changes.next(), watcher[Symbol.asyncIterator]().next()]);
  watcher.close();
  assert.ok((await last).every(({ done }) => done));
  assert.match(String(mock.calls[0]?.arguments[0]), /two loops iterate over one watcher/);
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
