// `client.live`: the map equals its prefix at `revision`, whatever happens to the watch.
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { type Client, type Live, op, syncLive } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { type Backend, Testbed, type Transport } from "./testbed.ts";
import { withUsers } from "./users.ts";

/** The tests that also run on etcd. */
export function portableLiveTests(start: () => Promise<Backend>): void {
  test("live applies each revision atomically, and moves values that don't parse to `invalid`", async () => {
    await using backend = await start();
    const client = backend.client();
    await client.put("lïve0", "beyond the prefix");
    const { revision } = (await client.put("lïve/a", "1")).header;
    await using map = await client.live("lïve/", { parse: JSON.parse });
    assert.deepEqual([[...map], map.revision, map.isConnected], [[["a", 1]], revision, true]);
    const seen: unknown[] = [];
    map.onChange((keys) =>
      seen.push([map.revision - revision, keys, Object.fromEntries(map), [...map.invalid.keys()]]),
    );
    await client.txn().do(op.put("lïve/b", "2"), op.put("lïve/c", "3"), op.delete("lïve/a")).commit();
    await client.put("lïve/b", "{");
    await eventually("the invalid value has arrived", () => map.invalid.get("b") instanceof SyntaxError);
    await client.put("elsewhere", "");
    await client.txn().do(op.put("lïve/b", "4"), op.put("lïve/c", "}")).commit();
    await reach(map, await client.delete("lïve/c"));
    assert.deepEqual(seen, [
      [1, ["b", "c", "a"], { b: 2, c: 3 }, []],
      [2, ["b"], { c: 3 }, ["b"]],
      [4, ["b", "c"], { b: 4 }, ["c"]],
      [5, ["c"], { b: 4 }, []],
    ]);
    const visited: unknown[] = [];
    map.forEach((...args) => void visited.push(...args));
    assert.deepEqual(
      [map.size, map.get("b"), map.has("b"), map.has("c"), ...map.keys(), ...map.values(), visited, inspect(map)],
      [1, 4, true, false, "b", 4, [4, "b", map], "Map(1) { 'b' => 4 }"],
    );
  });

  test("live reads its pages at one revision, and starts again if that is compacted", async (t) => {
    await using backend = await start();
    const [client, writer] = [backend.client(), backend.client()];
    await fill(writer, "paged/", 100);
    const get = client.get.bind(client);
    let pages = 0;
    t.mock.method(client, "get", async (...args: Parameters<typeof get>) => {
      const page = await get(...args);
      if (!page.more) return page;
      const { header } = await writer.put("paged/99", `after page ${++pages}`);
      if (pages === 1) await writer.compact(header.revision);
      return page;
    });
    await using map = await client.live("paged/");
    assert.deepEqual([map.size, map.get("99")], [100, "after page 1"]);
    await eventually("the watch continues the read", () => map.get("99") === "after page 2");
  });

  test("syncLive waits for the writes of any client, whether or not they are under the prefix", async () => {
    await using backend = await start();
    const [client, writer] = [backend.client(), backend.client()];
    await using map = await client.live("synced/");
    await syncLive(map);
    for (let round = 1; round <= 10; round++) {
      await writer.put("synced/kept", `${round}`);
      await writer.put("synced/deleted", "");
      await writer.delete("synced/deleted");
      const { header } = await writer.put(round % 2 === 0 ? "unrelated" : "synced/last", "");
      await Promise.all([syncLive(map), syncLive(map)]);
      assert.deepEqual([map.get("kept"), map.has("deleted"), map.isConnected], [`${round}`, false, true]);
      assert.ok(map.revision >= header.revision);
    }
    await reach(map, await writer.put("synced/later", ""));
  });

  test("a listener can await syncLive", async () => {
    await using backend = await start();
    const client = backend.client();
    await using map = await client.live("echo/");
    const seen = Promise.withResolvers<string | undefined>();
    map.onChange(async (keys) => {
      if (!keys.includes("first")) return;
      await client.put("echo/second", "2");
      await client.put("unrelated", "");
      await syncLive(map).catch(seen.reject);
      seen.resolve(map.get("second"));
    });
    await client.put("echo/first", "1");
    assert.equal(await seen.promise, "2");
  });

  test("live distinguishes keys that aren't UTF-8", async () => {
    await using backend = await start();
    const client = backend.client();
    const keyOf = (...bytes: number[]) => Buffer.concat([Buffer.from("binary/"), Uint8Array.from(bytes)]);
    for (const key of [keyOf(), keyOf(0x61, 0xfe), keyOf(0x61, 0xff), "binary/a\ufffd"]) await client.put(key, "");
    await using map = await client.live("binary/");
    await reach(map, await client.delete(keyOf(0x61, 0xfe)));
    assert.deepEqual([...map.keys()].sort(), ["", "a\udcff", "a\ufffd"]);
  });
}

export function liveTests(transport: Transport): void {
  test("a live map reloads after a compaction, and reports only the keys that differ", async () => {
    await using testbed = await Testbed.start(transport);
    const [writer, route] = [testbed.client(), await testbed.addRoute()];
    for (const key of ["same", "rewritten", "changed", "deleted", "broken"]) await writer.put(key, "[1]");
    await using map = await testbed.client(route.options).live("", { parse: JSON.parse });
    await reach(map, await writer.put("same", "[1]"));
    const [same, changes] = [map.get("same"), [] as (readonly string[])[]];
    map.onChange((keys) => changes.push(keys.toSorted()));
    route.hold();
    route.cut();
    await eventually("the outage is noticed", () => !map.isConnected);
    const puts = Object.entries({ rewritten: "[1]", changed: "[2]", added: "[3]", broken: "[" });
    for (const [key, value] of puts) await writer.put(key, value);
    const last = await writer.delete("deleted");
    await writer.compact(last.header.revision);
    assert.equal(map.size, 5);
    route.release();
    await reach(map, last);
    assert.deepEqual(Object.fromEntries(map), { same: [1], rewritten: [1], changed: [2], added: [3] });
    assert.deepEqual([changes, map.isConnected], [[["added", "broken", "changed", "deleted"]], true]);
    assert.equal(map.get("same"), same, "an unchanged value isn't parsed again");
    await reach(map, await writer.put("later", "1"));
  });

  test("a revoked permission freezes a live map and aborts `failed`, and makes a new live call reject", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    await using map = await ann.live("app/");
    await reach(map, await root.put("app/a", "1"));
    await root.auth.revoke("app", "app/", { prefix: true });
    await root.put("app/a", "2");
    await eventually("it has failed", () => map.failed.aborted);
    assert.deepEqual([map.failed.reason.code, map.isConnected, map.get("a")], ["permission-denied", false, "1"]);
    await assert.rejects(ann.live("app/"), { code: "permission-denied" });
  });

  test("syncLive needs only the permission to read the prefix, and rejects when that is revoked", async () => {
    await using testbed = await Testbed.start(transport);
    const { root, ann } = await withUsers(testbed);
    await using map = await ann.live("app/");
    await root.put("app/a", "1");
    const { header } = await root.put("other", "");
    await syncLive(map);
    assert.deepEqual([map.get("a"), map.revision], ["1", header.revision]);
    await root.auth.revoke("app", "app/", { prefix: true });
    await eventually("it has failed", () => map.failed.aborted);
    await assert.rejects(syncLive(map), (error) => error === map.failed.reason);
  });

  test("syncLive catches up after a lost connection and a compaction", async () => {
    await using testbed = await Testbed.start(transport);
    const [writer, route] = [testbed.client(), await testbed.addRoute()];
    await using map = await testbed.client(route.options).live("");
    await reach(map, await writer.put("deleted", ""));
    route.hold();
    route.cut();
    await writer.delete("deleted");
    await writer.compact((await writer.put("added", "1")).header.revision);
    const syncing = syncLive(map);
    route.release();
    await syncing;
    assert.deepEqual([...map], [["added", "1"]]);
  });

  test("syncLive rejects if it is cancelled, if the map stops, or if the map is not from client.live", async () => {
    await using testbed = await Testbed.start(transport);
    const [client, cancel] = [testbed.client(), new AbortController()];
    const [map, disposed] = [await client.live(""), await client.live("")];
    testbed.route.hold();
    const rejections = [
      assert.rejects(syncLive(map, { signal: cancel.signal }), { code: "cancelled", message: /its signal/ }),
      assert.rejects(syncLive(disposed), { code: "cancelled", message: /map has stopped/ }),
    ];
    cancel.abort();
    await disposed[Symbol.asyncDispose]();
    await Promise.all(rejections);
    testbed.route.release();
    await syncLive(map);
    client.close();
    await assert.rejects(syncLive(map), { code: "cancelled", message: "the client is closed" });
    for (const other of [new Map(), Promise.resolve(map), undefined])
      await assert.rejects(syncLive(other as never), { name: "TypeError", message: /client\.live returned/ });
  });

  test("a listener's error is a warning, and affects neither the map nor other listeners", async (t) => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const prefix = `${crypto.randomUUID()}/`; // two runs of the suite may be concurrent
    await using map = await client.live(prefix);
    const warnings: unknown[] = [];
    const note = ({ message, detail }: Error & { detail?: string }): void => {
      if (message.includes(prefix)) warnings.push(detail);
    };
    process.on("warning", note);
    t.after(() => process.off("warning", note));
    const heard: string[] = [];
    map.onChange(() => {
      removeLast();
      throw new Error("thrown");
    });
    map.onChange(() => Promise.reject(new Error("rejected")));
    map.onChange((keys) => heard.push(...keys));
    const removeLast = map.onChange(() => heard.push("a removed listener"));
    await client.put(`${prefix}a`, "1");
    await eventually("both errors are reported", () => warnings.length === 2);
    assert.match(warnings.join(), /^Error: thrown.*,Error: rejected/s);
    assert.deepEqual([heard, map.isConnected], [["a"], true]);
  });

  test("disposal, a signal and closing the client each stop a live map without aborting `failed`", async () => {
    await using testbed = await Testbed.start(transport);
    const [client, closed, cancel] = [testbed.client(), testbed.client(), new AbortController()];
    const maps = [await client.live(""), await client.live("", { signal: cancel.signal }), await closed.live("")];
    await using running = await client.live("");
    await maps[0]?.[Symbol.asyncDispose]();
    cancel.abort();
    closed.close();
    await reach(running, await client.put("a", "1"));
    for (const map of maps) assert.deepEqual([map.size, map.isConnected, map.failed.aborted], [0, false, false]);
    await assert.rejects(client.live("", { signal: cancel.signal }), { code: "cancelled" });
  });

  test("a live map yields to the event loop during a slow `parse`, but never exposes a partial transaction", async () => {
    await using testbed = await Testbed.start(transport);
    const client = testbed.client();
    const sizes = new Set<number>();
    let parsed = 0;
    const parse = (): void => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
      parsed++;
      setImmediate(() => parsed < 10 && sizes.add(map.size));
    };
    await using map: Live<void> = await client.live("", { parse });
    await reach(map, await fill(client, "", 10));
    assert.deepEqual([[...sizes], map.size], [[0], 10]);
  });
}

/** Waits until the map shows a write. */
async function reach(map: Live<unknown>, { header }: { readonly header: { readonly revision: number } }) {
  await eventually(`the map has reached revision ${header.revision}`, () => map.revision >= header.revision);
}

/** Writes the keys "0", "1" and so on under `prefix`, in one transaction. */
function fill(client: Client, prefix: string, count: number) {
  const puts = Array.from({ length: count }, (_, at) => op.put(`${prefix}${at}`, ""));
  return client
    .txn()
    .do(...puts)
    .commit();
}
