// Tests watchers on random histories. However slowly a watcher reads, it must receive every event in order, with each
// revision in one response, unless it is cancelled by a compaction. Set KEELSON_SEED to generate other sequences.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  type Bounds,
  type Command,
  MemoryEngine,
  type Row,
  Store,
  type Table,
  WatchableStore,
  type WatchResponse,
} from "../../../src/db/mvcc/index.ts";
import { ModelStore } from "../../../src/lab/simulator/model/store-model.ts";
import { command } from "./arbitraries.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261124);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/watch.sim.test.ts`;

type Step = { readonly command: Command } | { readonly sync: number } | { readonly take: true };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ command }) },
  { weight: 2, arbitrary: fc.record({ sync: fc.integer({ min: 1, max: 3 }) }) },
  { weight: 2, arbitrary: fc.record({ take: fc.constant(true as const) }) },
);

test(`a watcher receives every event from its start revision in order, and no revision is split (${replay})`, async () => {
  const counts = { events: 0, compacted: 0, complete: 0 };
  const property = fc.property(
    fc.array(step, { maxLength: 50, size: "max" }),
    fc.array(step, { maxLength: 50, size: "max" }),
    fc.nat(12),
    fc.boolean(),
    fc.boolean(),
    (before, after, startRevision, noPut, noDelete) => {
      const model = new ModelStore();
      const watchable = new WatchableStore(new Store(new MemoryEngine()), { streamBytesMax: 300 });
      const got: WatchResponse[] = [];
      const stream = watchable.openStream();
      const perform = (one: Step): void => {
        if ("command" in one) {
          watchable.apply(one.command);
          model.apply(one.command);
        } else if ("sync" in one) watchable.syncWatchers(one.sync);
        else got.push(...stream.take());
      };
      for (const one of before) perform(one);
      const start = startRevision === 0 ? model.revision + 1 : startRevision;
      stream.watch({ key: Buffer.from("a"), rangeEnd: Buffer.from("b\xff", "latin1"), startRevision, noPut, noDelete });
      for (const one of after) perform(one);
      for (let done = false; !done; got.push(...stream.take())) done = watchable.syncWatchers(2) && stream.writable;

      const wanted = model.changes.filter(
        ({ main, event: { type, kv } }) =>
          main >= start &&
          !(type === "put" ? noPut : noDelete) &&
          Buffer.compare(kv.key, Buffer.from("a")) >= 0 &&
          Buffer.compare(kv.key, Buffer.from("b\xff", "latin1")) < 0,
      );
      const events = got.flatMap((response) => (response.type === "events" ? response.events : []));
      const told = events.map(({ type, kv }) => [type, Buffer.from(kv.key), kv.modRevision]);
      const expected = wanted.map(({ main, event: { type, kv } }) => [type, Buffer.from(kv.key), main]);
      const revisions = got.flatMap((response) => (response.type === "events" ? [response.revision] : []));
      assert.deepEqual([...new Set(revisions)], revisions, "a revision was split");
      assert.deepEqual(told, expected.slice(0, told.length));
      const ended = got.some(({ type }) => type === "compacted");
      if (!ended) assert.equal(told.length, expected.length);
      else assert.ok(model.compactRevision > start);
      counts.events += told.length;
      counts[ended ? "compacted" : "complete"]++;
    },
  );
  await fc.assert(property, { seed, numRuns: 1500 });
  assert.ok(counts.events > 1000 && counts.compacted > 20 && counts.complete > 500, JSON.stringify(counts));
});

class CountingEngine extends MemoryEngine {
  rows = 0;

  override *range(table: Table, bounds: Bounds): Generator<Row, void, undefined> {
    for (const row of super.range(table, bounds)) {
      this.rows++;
      yield row;
    }
  }
}

test("a revision with 20,000 changes is read in small chunks, and delivered as a whole", () => {
  const engine = new CountingEngine();
  const watchable = new WatchableStore(new Store(engine));
  const count = 20_000;
  for (let at = 0; at < count; at++)
    watchable.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.from("v") } });
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  const streams = [everything, { key: Buffer.from("k7") }].map((request) => {
    const stream = watchable.openStream();
    stream.watch(request);
    return stream;
  });
  watchable.apply({ type: "delete-range", request: everything });
  watchable.store.commit(1);
  let longest = 0;
  for (let isDone = false; !isDone;) {
    const before = engine.rows;
    isDone = watchable.syncWatchers(500);
    longest = Math.max(longest, engine.rows - before);
  }
  const told = streams.map((stream) =>
    stream.take().map((response) => response.type === "events" && response.events.length),
  );
  assert.deepEqual(told, [[count], [1]]);
  assert.ok(longest <= 501, `${longest} rows in one chunk`);
});

test("a watcher receives all of a large revision even if its stream is full during part of the scan", () => {
  const watchable = new WatchableStore(new Store(new MemoryEngine()), { streamBytesMax: 1 });
  const put = (key: string) => ({ type: "put", request: { key: Buffer.from(key), value: Buffer.from("v") } }) as const;
  watchable.apply(put("a"));
  watchable.apply({ type: "txn", request: { compare: [], success: ["b", "c", "d", "e"].map(put), failure: [] } });
  // This watcher's stream never fills, so it keeps the history scan moving.
  watchable.openStream().watch({ key: Buffer.from("z"), startRevision: 2 });
  const stream = watchable.openStream();
  stream.watch({ key: Buffer.from("a"), rangeEnd: Buffer.from("f"), startRevision: 2 });
  const keysTaken = () =>
    stream.take().flatMap((response) => (response.type === "events" ? response.events : []).map(({ kv }) => kv.key));
  watchable.syncWatchers(2); // a, which fills the stream, and b
  watchable.syncWatchers(2); // c and d
  const keys = keysTaken();
  while (!watchable.syncWatchers(2)) keys.push(...keysTaken());
  assert.equal(Buffer.concat([...keys, ...keysTaken()]).toString(), "abcde");
});
