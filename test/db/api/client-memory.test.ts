// Many calls that each fit into a member's memory budget, but not together. test/server/memory has the real sizes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, op } from "../../../src/index.ts";
import { serveMember } from "../../support/memory-host.ts";

const KEYS = 40;
const VALUE_BYTES = 25_000;
const CLIENTS = 8;
const SHARED_BYTES = 1_000_000;
const prefix = true;

/** A member whose budget is about twice its data, and clients with their own connections. */
async function crowd(resources: AsyncDisposableStack, { sharedBytes = SHARED_BYTES } = {}) {
  const closed: string[] = [];
  const served = await serveMember({
    clientMemory: { sharedBytes, bytesMax: 2 * sharedBytes, responseBytesMax: 2 * sharedBytes },
    observer: { closedUnread: (client) => closed.push(client) },
  });
  resources.use(served);
  const connect = () => resources.adopt(new Client({ endpoints: [served.address] }), (client) => client.close());
  const writer = connect();
  for (let at = 0; at < KEYS; at++) await writer.put(`k/${at}`, Buffer.alloc(VALUE_BYTES, 255 - at));
  return { served, closed, writer, clients: Array.from({ length: CLIENTS }, connect) };
}

test("transactions and sorts that do not fit together wait for each other, and all succeed", async () => {
  await using resources = new AsyncDisposableStack();
  const { closed, clients } = await crowd(resources);
  const reads = clients.flatMap((client) => [
    client.txn({ when: [], do: [op.get("k/", { prefix })] }).commit(),
    client
      .get("k/", { prefix, sortBy: "value" })
      .then(({ kvs }) => assert.equal(Buffer.from(kvs[0]?.key ?? []).toString(), "k/39")),
  ]);
  await Promise.all(reads);
  assert.deepEqual(closed, []);
});

test("every watcher gets the previous values of a deletion, although they fit only one at a time", async () => {
  await using resources = new AsyncDisposableStack();
  const { closed, writer, clients } = await crowd(resources);
  const startRevision = (await writer.put("k/ready", "")).header.revision;
  const watchers = clients.map((client) => client.watch("k/", { prefix, prevKv: true, startRevision }));
  const streams = watchers.map((watcher) => watcher[Symbol.asyncIterator]());
  await Promise.all(streams.map((stream) => stream.next()));
  await writer.delete("k/", { prefix });
  for (const { value } of await Promise.all(streams.map((stream) => stream.next()))) {
    const previous = (value?.events ?? []).filter(({ prevKv }) => prevKv?.value.length === VALUE_BYTES);
    assert.equal(previous.length, KEYS);
  }
  assert.deepEqual(closed, []);
});

test("writes whose responses do not fit together all take effect, and some lose their response", async () => {
  await using resources = new AsyncDisposableStack();
  const { writer } = await crowd(resources);
  const outcomes = await Promise.allSettled(
    Array.from({ length: CLIENTS }, (_, at) =>
      writer.txn({ when: [], do: [op.put(`done/${at}`, ""), op.get("k/", { prefix })] }).commit(),
    ),
  );
  const errors = outcomes.flatMap((outcome) => (outcome.status === "rejected" ? [outcome.reason] : []));
  assert.ok(errors.length > 0 && errors.length < CLIENTS, `${errors.length} responses were cut`);
  for (const error of errors) assert.match(error.message, /was carried out, but the response is too large/);
  assert.equal((await writer.get("done/", { prefix })).kvs.length, CLIENTS);
});

test("a client can read while its own watchers are paused, and they miss nothing", async () => {
  await using resources = new AsyncDisposableStack();
  const { closed, writer } = await crowd(resources, { sharedBytes: 4 * SHARED_BYTES });
  const startRevision = (await writer.put("hot", "")).header.revision;
  const streams = [1, 2].map(() => writer.watch("hot", { startRevision })[Symbol.asyncIterator]());
  await Promise.all(streams.map((stream) => stream.next()));
  const PUTS = 200;
  for (let at = 0; at < PUTS; at++) await writer.put("hot", Buffer.alloc(100_000));
  for (const stream of streams) {
    for (let seen = 0; seen < PUTS;) {
      const { value } = await stream.next();
      for (const { kv } of value?.events ?? []) assert.equal(kv.modRevision, startRevision + ++seen);
      await writer.get("hot");
    }
  }
  assert.deepEqual(closed, []);
});
