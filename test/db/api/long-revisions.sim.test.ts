// Tests watchers of a revision with thousands of events. Each watcher must receive the whole revision, but the member
// must spread the work over several event loop iterations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps } from "../../../src/base/index.ts";
import { WatchEncoder } from "../../../src/db/api/services/watch/watch-encoding.ts";
import { MemoryEngine, Store, WatchableStore, type WatcherEvent } from "../../../src/db/mvcc/index.ts";
import { Lease, Watch, type WatchResponse } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { TestClient } from "./grpc-client.ts";
import { bytes, text } from "./text.ts";

const KEYS = Array.from({ length: 6000 }, (_, at) => `k${String(at).padStart(4, "0")}`);
const range = { key: bytes("k"), rangeEnd: bytes("l") };
const PORTION = 500;

function fill(watchable: WatchableStore): void {
  for (const key of KEYS)
    watchable.apply({ type: "put", request: { key: bytes(key), value: bytes(`value of ${key}`) } });
}

/** Writes a large revision between two single-event revisions. */
function change(watchable: WatchableStore): void {
  watchable.apply({ type: "put", request: { key: bytes("k0000"), value: bytes("value of k0000") } });
  watchable.apply({ type: "delete-range", request: range });
  watchable.apply({ type: "put", request: { key: bytes("kz"), value: bytes("") } });
}

const EXPECTED = ["PUT k0000 value of k0000", ...KEYS.map((key) => `DELETE ${key} value of ${key}`), "PUT kz "];

test("syncWatchers reads and encodes a bounded batch per call, shared among watchers of the same range", (t) => {
  const watchable = new WatchableStore(new Store(new MemoryEngine()));
  fill(watchable);
  const encoded = new Set<readonly WatcherEvent[]>();
  const encoder = new WatchEncoder();
  const encode = (events: readonly WatcherEvent[]) => {
    encoded.add(events);
    return runAllSteps(encoder.encodeChunks(events));
  };
  const streams = Array.from({ length: 20 }, () => watchable.openStream({ encode }));
  for (const stream of streams) stream.watch({ ...range, prevKv: true });
  watchable.apply({ type: "delete-range", request: range });
  const { mock: previous } = t.mock.method(watchable.store, "previousOf");
  for (let isDone = false; !isDone; previous.resetCalls(), encoded.clear()) {
    isDone = watchable.syncWatchers(PORTION);
    assert.ok(previous.callCount() <= PORTION, `${previous.callCount()} previous versions in one step`);
    assert.ok([...encoded].flat().length <= PORTION, `${[...encoded].flat().length} events encoded in one step`);
  }
  for (const stream of streams) {
    assert.equal(stream.pendingEvents, KEYS.length);
    const objects = stream.take().flatMap((response) => (response.type === "events" ? response.events : []));
    assert.ok(objects.length <= 1000 + PORTION, `${objects.length} events are left to encode`);
  }
});

test("syncWatchers does not match every event against every single-key watcher", () => {
  const watchable = new WatchableStore(new Store(new MemoryEngine()));
  fill(watchable);
  const stream = watchable.openStream();
  let looks = 0;
  for (const key of KEYS) {
    stream.watch({
      key: bytes(key),
      get noDelete() {
        looks++;
        return false;
      },
    });
  }
  watchable.apply({ type: "delete-range", request: range });
  while (!watchable.syncWatchers(PORTION));
  assert.equal(stream.take().length, KEYS.length);
  assert.equal(looks, KEYS.length);
});

test("with many watchers of small ranges, a large revision is read once and few events remain unencoded", (t) => {
  const watchable = new WatchableStore(new Store(new MemoryEngine()), { streamBytesMax: 10_000 });
  fill(watchable);
  const stream = watchable.openStream({ encode: (events) => runAllSteps(new WatchEncoder().encodeChunks(events)) });
  const prefixes = [...new Set(KEYS.map((key) => key.slice(0, -1)))];
  for (const prefix of prefixes) stream.watch({ key: bytes(prefix), rangeEnd: bytes(`${prefix}~`) });
  watchable.apply({ type: "delete-range", request: range });
  const { mock: reads } = t.mock.method(watchable.store, "scanHistory");
  while (!watchable.syncWatchers(PORTION));
  assert.equal(stream.pendingEvents, KEYS.length);
  assert.equal(reads.callCount(), KEYS.length / PORTION);
  const objects = stream.take().flatMap((response) => (response.type === "events" ? response.events : []));
  assert.ok(objects.length <= 1000 + PORTION, `${objects.length} events are left to encode`);
});

for (const fragment of [false, true]) {
  test(`a gRPC watcher receives a large revision in order, ${fragment ? "in consecutive fragments" : "in one message"}`, async () => {
    await using served = await serveMember();
    using client = new TestClient(served.address);
    fill(wholeReplica(served.member).watchable);
    const stream = client.stream(Watch, "watch");
    stream.send({ requestUnion: { case: "createRequest", value: { ...range, prevKv: true, fragment, watchId: 7n } } });
    await stream.next();
    change(wholeReplica(served.member).watchable);
    const responses: WatchResponse[] = [];
    while (text(responses.at(-1)?.events.at(-1)?.kv?.key) !== "kz") responses.push(await stream.next());
    const events = responses.flatMap(({ events }) => events);
    assert.deepEqual(
      events.map(({ type, kv, prevKv }) => `${type === 0 ? "PUT" : "DELETE"} ${text(kv?.key)} ${text(prevKv?.value)}`),
      EXPECTED,
    );
    assert.ok(responses.every(({ watchId, header }) => watchId === 7n && header?.memberId === served.member.memberId));
    const long = responses.filter(({ events }) => events.some(({ type }) => type === 1));
    assert.equal(long.length > 1, fragment);
    assert.deepEqual(
      long.map((response) => response.fragment),
      long.map((_, at) => at < long.length - 1),
    );
  });
}

test("LeaseTimeToLive lists a consistent view of a large lease's keys over several event loop iterations", async (t) => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { watchable } = wholeReplica(served.member);
  const { ID } = await client.call(Lease, "leaseGrant", { TTL: 600n });
  for (const key of KEYS) watchable.apply({ type: "put", request: { key: bytes(key), value: bytes(""), lease: ID } });
  const overJson = await fetch(`http://${served.address}/v3/lease/timetolive`, {
    method: "POST",
    body: `{"ID":"${ID}","keys":true}`,
  });
  assert.partialDeepStrictEqual(await overJson.json(), { ID: `${ID}`, grantedTTL: "600", keys: KEYS.map(btoa) });
  const iterate = watchable.store.iterateLeaseKeys.bind(watchable.store);
  let [read, readInOneTurn] = [0, 0];
  t.mock.method(watchable.store, "iterateLeaseKeys", function* (id: bigint) {
    setImmediate(() => {
      readInOneTurn = read;
      watchable.apply({ type: "delete-range", request: range });
    });
    for (const key of iterate(id)) {
      read++;
      yield key;
    }
  });
  const { keys } = await client.call(Lease, "leaseTimeToLive", { ID, keys: true });
  assert.deepEqual(keys.map(text), KEYS);
  assert.ok(readInOneTurn < KEYS.length, `${readInOneTurn} keys in one event loop iteration`);
});

interface JsonLine {
  readonly result: {
    readonly events?: readonly { type?: string; kv: { key: string }; prev_kv?: { value: string } }[];
  };
}

test("a JSON watcher receives a large revision in a single line", async () => {
  await using served = await serveMember();
  fill(wholeReplica(served.member).watchable);
  const request = '{"create_request":{"key":"aw==","range_end":"bA==","prev_kv":true}}';
  const response = await fetch(`http://${served.address}/v3/watch`, { method: "POST", body: request });
  change(wholeReplica(served.member).watchable);
  let body = "";
  for await (const piece of response.body ?? []) {
    body += text(piece);
    if (body.endsWith("\n") && body.includes(`"key":"${btoa("kz")}"`)) break;
  }
  const lines: readonly JsonLine[] = body
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const events = lines.map(({ result }) => result.events ?? []);
  assert.deepEqual(
    events.flat().map(({ type = "PUT", kv, prev_kv }) => `${type} ${atob(kv.key)} ${atob(prev_kv?.value ?? "")}`),
    EXPECTED,
  );
  assert.equal(events.filter((ofLine) => ofLine.some(({ type }) => type === "DELETE")).length, 1);
});
