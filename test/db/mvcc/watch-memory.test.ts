// Watch streams that share too little memory: they wait for it, but receive the same events, and free all of it.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { MemoryEngine, Store, WatchableStore } from "../../../src/db/mvcc/index.ts";
import { command, KEYS } from "./arbitraries.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20270109);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/watch-memory.test.ts`;

/** A client with three watchers, whose reservation grows only as far as `room` allows. */
function client(watchable: WatchableStore, room: () => number) {
  const memory = {
    bytes: 0,
    revisionBytesMax: 1_000_000,
    reserve(bytes: number) {
      if (bytes > Math.max(this.bytes, room())) return false;
      this.bytes = Math.max(this.bytes, bytes);
      return true;
    },
    shrinkTo(bytes: number) {
      this.bytes = Math.min(this.bytes, bytes);
    },
  };
  const stream = watchable.openStream({ memory });
  const received = KEYS.slice(2, 5).map((key, at): unknown[] => {
    stream.watch({ key, rangeEnd: new Uint8Array(1), startRevision: at, prevKv: at > 0 });
    return [];
  });
  /** Does what the API does, and returns whether there was anything to do. */
  const serve = (): boolean => {
    stream.setPaused(false);
    const responses = stream.take();
    for (const response of responses) received[response.watchId]?.push({ ...response, storeRevision: 0 });
    stream.sent();
    if (stream.wantedBytes === 0) return responses.length > 0;
    assert.equal(memory.bytes, 0, "a stream holds no memory while it waits");
    memory.bytes = stream.wantedBytes;
    stream.resume();
    return true;
  };
  const drop = (): void => {
    stream.dropEvents(stream.take());
    assert.equal(memory.bytes, 0, "a paused stream frees all of its memory");
  };
  return { memory, received, serve, drop };
}

test(`watchers receive the same events however little memory they get (${replay})`, async () => {
  const write = command.filter(({ type }) => type !== "compact");
  const step = fc.oneof(write, fc.constantFrom("sync", "sync", "serve", "drop"), fc.nat(400));
  const property = fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
    const watchable = new WatchableStore(new Store(new MemoryEngine()), { announcedEventsMax: 2 });
    let room = 0;
    const clients = [client(watchable, () => room), client(watchable, () => Number.POSITIVE_INFINITY)];
    const serveAll = (): boolean => clients.map(({ serve }) => serve()).includes(true);
    for (const each of steps) {
      if (typeof each === "number") room = each;
      else if (each === "sync") watchable.syncWatchers(1);
      else if (each === "serve") serveAll();
      else if (each === "drop") clients[0]?.drop();
      else watchable.apply(each);
    }
    serveAll();
    let isBusy = true;
    for (let rounds = 0; isBusy; rounds++) {
      assert.ok(rounds < 10_000, "the watchers make progress");
      while (!watchable.syncWatchers(1)) assert.ok(rounds++ < 10_000, "a pass ends");
      isBusy = serveAll();
    }
    const [short, ample] = clients.map(({ received }) => structuredClone(received));
    assert.deepEqual(short, ample);
    assert.deepEqual([watchable.metrics().behind, ...clients.map(({ memory }) => memory.bytes)], [0, 0, 0]);
  });
  await fc.assert(property, { seed, numRuns: Number(process.env["KEELSON_CASES"] ?? 150) });
});

/** A watcher with `prevKv` whose client has not read two puts. */
function paused() {
  const watchable = new WatchableStore(new Store(new MemoryEngine()));
  const key = Buffer.from("k");
  const stream = watchable.openStream();
  watchable.apply({ type: "put", request: { key, value: Buffer.from("0") } });
  stream.watch({ key, prevKv: true });
  for (const value of ["1", "2"]) watchable.apply({ type: "put", request: { key, value: Buffer.from(value) } });
  const compact = () => watchable.apply({ type: "compact", revision: watchable.store.revision });
  const previousValues = (): string[] => {
    stream.setPaused(false);
    while (!watchable.syncWatchers(10));
    const events = stream.take().flatMap((response) => (response.type === "events" ? response.events : []));
    return events.map(({ prevKv }) => Buffer.from(prevKv?.value ?? []).toString());
  };
  return { stream, key, compact, previousValues };
}

test("a compaction before or after a paused client's events are dropped loses none of them", () => {
  const [before, after] = [paused(), paused()];
  before.compact();
  assert.deepEqual([before.stream.dropEvents([]), after.stream.dropEvents([])], [false, true]);
  after.compact();
  for (const { previousValues } of [before, after]) assert.deepEqual(previousValues(), ["0", "1"]);
});

test("a queued progress notification does not claim the past events of a later watcher", () => {
  const { stream, key } = paused();
  assert.ok(stream.progress());
  stream.watch({ key, startRevision: 1 });
  assert.ok(stream.take().every(({ type }) => type === "events"));
});
