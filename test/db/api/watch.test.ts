// The Watch service over gRPC: creation, events, cancellation, and slow readers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/index.ts";
import { KV, Watch, type WatchResponse } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { TestClient } from "./grpc-client.ts";
import { serveFollower, serveRestarted } from "./member-states.ts";
import { bytes, text } from "./text.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261124);
const replay = `KEELSON_SEED=${seed} node --test test/db/api/watch.test.ts`;

const create = (value: object) => ({ requestUnion: { case: "createRequest" as const, value } });
const cancel = (watchId: bigint) => ({ requestUnion: { case: "cancelRequest" as const, value: { watchId } } });
const progress = { requestUnion: { case: "progressRequest" as const, value: {} } };
const keysOf = ({ events }: WatchResponse): string[] => events.map(({ type, kv }) => `${type}${text(kv?.key)}`);

test("Watch creates, notifies and cancels watchers, with automatic or client-chosen IDs", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a") }));
  const first = await stream.next();
  assert.deepEqual([first.watchId, first.created, first.canceled, first.header?.revision], [0n, true, false, 1n]);
  stream.send(create({ key: bytes("b"), watchId: 9_007_199_254_740_993n }));
  assert.equal((await stream.next()).watchId, 9_007_199_254_740_993n);
  stream.send(create({ key: bytes("b"), watchId: 9_007_199_254_740_993n }));
  const duplicate = await stream.next();
  assert.deepEqual([duplicate.watchId, duplicate.created, duplicate.canceled], [-1n, true, true]);
  assert.match(duplicate.cancelReason, /duplicate watch ID/);
  await client.call(KV, "put", { key: bytes("b"), value: bytes("1") });
  const told = await stream.next();
  assert.deepEqual([told.watchId, told.header?.revision, keysOf(told)], [9_007_199_254_740_993n, 2n, ["0b"]]);
  stream.send(cancel(5n)); // an unknown ID gets no response
  stream.send(cancel(0n));
  const ended = await stream.next();
  assert.deepEqual([ended.watchId, ended.canceled, ended.created], [0n, true, false]);
  await client.call(KV, "put", { key: bytes("a") });
  stream.send(progress);
  const after = await stream.next();
  assert.deepEqual([after.watchId, after.events.length, after.header?.revision], [-1n, 0, 3n]);
});

test("Watch replays history with prevKv and filters, and cancels a watcher whose start revision is compacted", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  for (const value of ["1", "2", "3"]) await client.call(KV, "put", { key: bytes("a"), value: bytes(value) });
  await client.call(KV, "deleteRange", { key: bytes("a") });
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a"), startRevision: 2n, prevKv: true }));
  await stream.next();
  const past = await stream.next();
  assert.deepEqual(
    past.events.map(({ type, kv, prevKv }) => [type, text(kv?.value), kv?.modRevision, text(prevKv?.value)]),
    [
      [0, "1", 2n, ""],
      [0, "2", 3n, "1"],
      [0, "3", 4n, "2"],
      [1, "", 5n, "3"],
    ],
  );
  stream.send(create({ key: bytes("a"), startRevision: 1n, filters: [0] }));
  await stream.next();
  assert.deepEqual(keysOf(await stream.next()), ["1a"]);
  await client.call(KV, "compact", { revision: 4n });
  stream.send(create({ key: bytes("a"), startRevision: 3n }));
  const created = await stream.next();
  assert.deepEqual([created.watchId, created.created, created.canceled], [2n, true, false]);
  const gone = await stream.next();
  assert.deepEqual([gone.watchId, gone.canceled, gone.compactRevision, gone.header?.revision], [2n, true, 4n, 0n]);
  stream.send(create({ key: bytes("a"), startRevision: -1n }));
  const negative = await stream.next();
  assert.deepEqual([negative.watchId, negative.created, negative.canceled], [-1n, true, true]);
  stream.send(create({ key: bytes("b"), rangeEnd: bytes("a") }));
  assert.equal((await stream.next()).cancelReason, "mvcc: watcher range is empty");
});

test("a revision that is too large for one message is fragmented only if the client allows it", async () => {
  const limits = { requestBytesMax: 100_000 };
  await using served = await serveMember({ limits });
  using client = new TestClient(served.address);
  const { watchable } = wholeReplica(served.member);
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a"), rangeEnd: bytes("b"), fragment: true }));
  stream.send(create({ key: bytes("a"), rangeEnd: bytes("b") }));
  await stream.next();
  await stream.next();
  const success = Array.from({ length: 20 }, (_, at) => ({
    type: "put" as const,
    request: { key: bytes(`a${at}`), value: new Uint8Array(50_000) },
  }));
  watchable.apply({ type: "txn", request: { compare: [], success, failure: [] } });
  const got: WatchResponse[] = [];
  while (got.reduce((sum, { events }) => sum + events.length, 0) < 40) got.push(await stream.next());
  const whole = got.filter(({ watchId }) => watchId === 1n);
  const pieces = got.filter(({ watchId }) => watchId === 0n);
  assert.deepEqual([whole.length, whole[0]?.fragment, whole[0]?.events.length], [1, false, 20]);
  assert.deepEqual(
    pieces.map(({ fragment }) => fragment),
    [true, false],
  );
});

test("an idle watcher that asked for progress is notified periodically", async () => {
  await using served = await serveMember({ limits: { progressNotifyMs: 100 } });
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a"), progressNotify: true }));
  stream.send(create({ key: bytes("a") }));
  await stream.next();
  await stream.next();
  await client.call(KV, "put", { key: bytes("other") });
  let told = await stream.next();
  while (told.header?.revision === 1n) told = await stream.next(); // skip notifications from before the put
  assert.deepEqual([told.watchId, told.events.length, told.header?.revision], [0n, 0, 2n]);
  assert.equal((await stream.next()).watchId, 0n);
});

test("a very long progress notification interval does not overflow the timer and fire immediately", async () => {
  await using served = await serveMember({ limits: { progressNotifyMs: 100 * 365 * 86_400_000 } });
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a"), progressNotify: true }));
  await stream.next();
  await new Promise((resolve) => setTimeout(resolve, 20));
  await client.call(KV, "put", { key: bytes("a") });
  assert.equal((await stream.next()).events.length, 1);
});

test("after a restart, a hasleader call waits until the member has a leader", async () => {
  await using served = await serveRestarted({ limits: { streamsWithoutLeaderMs: 3_600_000 } });
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch", { metadata: { hasleader: "true" } });
  stream.send(create({ key: bytes("a") }));
  const wanted = client.call(KV, "range", { key: bytes("a") }, { metadata: { hasleader: "true" } });
  await client.call(KV, "range", { key: bytes("a"), serializable: true });
  await served.hosted.rejoin();
  assert.equal((await stream.next()).created, true);
  assert.equal((await wanted).count, 0n);
});

test("after a restart, a hasleader call is rejected if the member finds no leader in time", async () => {
  await using served = await serveRestarted({ limits: { streamsWithoutLeaderMs: 50 } });
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch", { metadata: { hasleader: "true" } });
  stream.send(create({ key: bytes("a") }));
  assert.equal((await stream.ended()).details, "etcdserver: no leader");
});

test("a hasleader watch stream is closed when the member has had no leader for too long", async () => {
  await using served = await serveFollower({ limits: { streamsWithoutLeaderMs: 50 } });
  using client = new TestClient(served.address);
  const loyal = client.stream(Watch, "watch", { metadata: { hasleader: "true" } });
  const other = client.stream(Watch, "watch");
  for (const stream of [loyal, other]) {
    stream.send(create({ key: bytes("a") }));
    await stream.next();
  }
  await served.hosted.isolate();
  const { code, details } = await loyal.ended();
  assert.deepEqual([code, details], [14, "etcdserver: no leader"]);
  await served.hosted.rejoin();
  await client.call(KV, "put", { key: bytes("a") });
  assert.deepEqual(keysOf(await other.next()), ["0a"]);
});

test(`slow watchers receive every event in order from any start revision (${replay})`, async () => {
  await using served = await serveMember({ config: { replicaLimits: { watchStreamBytesMax: 20_000 } } });
  const { member } = served;
  using client = new TestClient(served.address);
  const prng = new Prng(seed);
  const put = (): void => {
    const key = bytes(`k${prng.integer({ from: 0, to: 4 })}`);
    const value = new Uint8Array(prng.integer({ from: 0, to: 3000 }));
    if (prng.chance(0.1)) wholeReplica(member).watchable.apply({ type: "delete-range", request: { key } });
    else wholeReplica(member).watchable.apply({ type: "put", request: { key, value } });
  };
  for (let count = 0; count < 200; count++) put();
  const watchers = [0n, 1n, 50n, 150n].map((startRevision) => {
    const stream = client.stream(Watch, "watch");
    stream.send(create({ key: bytes("k"), rangeEnd: bytes("l"), startRevision }));
    return { stream, from: startRevision === 0n ? undefined : startRevision, seen: [] as bigint[] };
  });
  for (const watcher of watchers) {
    const { header } = await watcher.stream.next();
    watcher.from ??= (header?.revision ?? 0n) + 1n;
  }
  for (let turn = 0; turn < 50; turn++) {
    for (let count = 0; count < 20; count++) put();
    await new Promise((resolve) => setImmediate(resolve));
  }
  const { revision } = member.watchable.store;
  for (const { stream, seen, from } of watchers) {
    while (seen.at(-1) !== BigInt(revision)) {
      const { events, canceled } = await stream.next();
      assert.equal(canceled, false);
      seen.push(...new Set(events.map(({ kv }) => kv?.modRevision ?? 0n)));
    }
    const expected = Array.from({ length: revision - Math.max(Number(from), 2) + 1 }, (_, at) =>
      BigInt(Math.max(Number(from), 2) + at),
    );
    assert.deepEqual(seen, expected);
  }
});

test("a watcher receives every event of a revision with thousands of changes", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const stream = client.stream(Watch, "watch");
  stream.send(create({ key: bytes("a"), rangeEnd: bytes("b") }));
  await stream.next();
  const { watchable } = wholeReplica(served.member);
  for (let at = 0; at < 3000; at++)
    watchable.apply({ type: "put", request: { key: bytes(`a${at}`), value: bytes("v") } });
  watchable.apply({ type: "delete-range", request: { key: bytes("a"), rangeEnd: bytes("b") } });
  watchable.apply({ type: "put", request: { key: bytes("a"), value: bytes("after") } });
  const got: (readonly [bigint, number])[] = [];
  for (let last = 0n; last < BigInt(watchable.store.revision);) {
    for (const { kv } of (await stream.next()).events) {
      last = kv?.modRevision ?? 0n;
      if (got.at(-1)?.[0] === last) got.push([last, (got.pop()?.[1] ?? 0) + 1]);
      else got.push([last, 1]);
    }
  }
  assert.deepEqual(got.length, 3002);
  assert.deepEqual(got.slice(-2), [
    [3002n, 3000],
    [3003n, 1],
  ]);
});
