// Tests a compaction that directly follows a revision with too many events to deliver to watchers synchronously.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  type Command,
  DEFAULT_THRESHOLDS,
  MemoryEngine,
  Store,
  WatchableStore,
  type WatchStream,
} from "../../../src/db/mvcc/index.ts";
import { command, KEYS } from "./arbitraries.ts";

const { keptEventsMax } = DEFAULT_THRESHOLDS;
const seed = Number(process.env["KEELSON_SEED"] ?? 20261228);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/watch-compaction.test.ts`;

const LOGS = { key: Buffer.from("logs/"), rangeEnd: Buffer.from("logs0") };
const CONFIG = { key: Buffer.from("config") };
const DELETION = { type: "delete-range", request: LOGS } as const;
const put = (key: string, lease = 0n): Command => ({
  type: "put",
  request: { key: Buffer.from(key), value: Buffer.from("v"), lease },
});

/** Creates a store with `keys` keys under logs/ on one lease, and a watch stream that is full after one response. */
function watched(keys: number) {
  const watchable = new WatchableStore(new Store(new MemoryEngine()), {
    streamBytesMax: 1,
    announcedEventsMax: keys - 1,
  });
  watchable.apply({ type: "lease-grant", id: 1n, ttlSeconds: 60 });
  for (let at = 0; at < keys; at++) watchable.apply(put(`logs/${at}`, 1n));
  const stream = watchable.openStream();
  for (const request of [LOGS, CONFIG]) stream.watch(request);
  return { watchable, stream };
}

/** Returns whether the records could be deleted. */
function compact(watchable: WatchableStore): boolean {
  watchable.apply({ type: "compact", revision: watchable.store.revision });
  return watchable.store.continueCompaction(Number.POSITIVE_INFINITY);
}

function sync(watchable: WatchableStore): void {
  while (!watchable.syncWatchers(500));
}

/** Drains a stream, and returns the event count of each events response and the type of each other response. */
function drain(watchable: WatchableStore, stream: WatchStream): (number | string)[] {
  const responses = [];
  for (sync(watchable); stream.hasResponses; sync(watchable)) responses.push(...stream.take());
  return responses.map((response) => (response.type === "events" ? response.events.length : response.type));
}

for (const large of [DELETION, { type: "lease-revoke", id: 1n }] as const) {
  test(`compacting after a large ${large.type} keeps up-to-date watchers but cancels new watchers of that revision`, () => {
    const { watchable, stream } = watched(keptEventsMax + 1);
    for (const each of [large, put("config")]) watchable.apply(each);
    assert.equal(compact(watchable), false);
    const late = watchable.openStream();
    late.watch({ ...CONFIG, startRevision: watchable.store.revision - 1 });
    assert.deepEqual(drain(watchable, stream), [keptEventsMax + 1, 1]);
    assert.deepEqual(drain(watchable, late), ["compacted"]);
    assert.equal(compact(watchable), true);
  });
}

/** Sets up a stream that is full after a large revision, and a compaction that waits for the client to read it. */
function stalled() {
  const { watchable, stream } = watched(3);
  watchable.apply(DELETION);
  sync(watchable);
  for (const key of ["config", "other"]) watchable.apply(put(key));
  assert.equal(compact(watchable), false);
  return { watchable, stream };
}

test("compaction waits three seconds for a client to read a large revision, and then cancels its watchers", () => {
  for (const [ms, expected] of [
    [2999, [3, 1]],
    [3000, [3, "compacted", "compacted"]],
  ] as const) {
    const { watchable, stream } = stalled();
    watchable.tick(ms);
    assert.equal(compact(watchable), ms === 3000);
    assert.deepEqual(drain(watchable, stream), expected);
  }
});

test("closed watchers and watchers that never catch up stop blocking compaction", () => {
  const [closed, behind] = [stalled(), stalled()];
  closed.stream.close();
  behind.stream.take();
  behind.watchable.tick(60_000);
  assert.deepEqual([compact(closed.watchable), compact(behind.watchable)], [true, true]);
});

test(`watchers receive the same events and prevKv values for any announcedEventsMax (${replay})`, async () => {
  const step = fc.oneof(command, fc.constantFrom("compact", "sync", "tick"));
  const property = fc.property(fc.array(step, { maxLength: 40, size: "max" }), fc.nat(1), (steps, limit) => {
    const [deferred, announced] = [limit, keptEventsMax].map((announcedEventsMax) => {
      const watchable = new WatchableStore(new Store(new MemoryEngine()), { announcedEventsMax });
      const streams = KEYS.slice(3, 6).map((key, at) => {
        const stream = watchable.openStream();
        stream.watch({ key, rangeEnd: new Uint8Array(at % 2), startRevision: 3 * at, prevKv: true });
        return stream;
      });
      for (const each of steps) {
        if (each === "compact") compact(watchable);
        else if (each === "sync") watchable.syncWatchers(2);
        else if (each === "tick") watchable.tick(100);
        else watchable.apply(each);
      }
      sync(watchable);
      assert.equal(watchable.store.compaction === "held", false);
      const responses = streams.map((stream) => stream.take().map((response) => ({ ...response, storeRevision: 0 })));
      return structuredClone(responses); // Buffers become plain arrays of bytes
    });
    assert.deepEqual(deferred, announced);
  });
  await fc.assert(property, { seed, numRuns: 60 });
});

for (const announcedEventsMax of [1, 100]) {
  const way = announcedEventsMax === 1 ? "from the history" : "immediately";
  test(`only a watcher whose previous values are too large is cancelled, if a revision is delivered ${way}`, () => {
    const watchable = new WatchableStore(new Store(new MemoryEngine()), { announcedEventsMax });
    for (let at = 0; at < 11; at++)
      watchable.apply({ type: "put", request: { key: Buffer.from(`logs/${at}`), value: Buffer.alloc(1000) } });
    const memory = { revisionBytesMax: 11_000, reserve: () => true, shrinkTo: () => undefined };
    const requests = [{ ...LOGS, prevKv: true }, { ...LOGS, key: Buffer.from("logs/1"), prevKv: true }, LOGS];
    const streams = requests.map((request) => {
      const stream = watchable.openStream({ memory });
      stream.watch(request);
      return stream;
    });
    watchable.apply(DELETION);
    const { revision } = watchable.store;
    while (!watchable.syncWatchers(3));
    const [[cancelled] = [], ...others] = streams.map((stream) => stream.take());
    assert.partialDeepStrictEqual(cancelled, { type: "compacted", compactRevision: revision + 1 });
    const counts = others.map(([response]) => response?.type === "events" && response.events.length);
    assert.deepEqual([counts, watchable.metrics().watchers, watchable.delaysCompaction], [[10, 11], 2, false]);
  });
}
