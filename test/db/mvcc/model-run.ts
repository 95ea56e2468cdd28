// Performs random steps on a store and on the reference model, and compares their responses and events.
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { runAllSteps } from "../../../src/base/index.ts";
import {
  type Command,
  DEFAULT_THRESHOLDS,
  MemoryEngine,
  type RangeRequest,
  SnapshotLoader,
  Store,
  type StoreThresholds,
  WatchableStore,
  type WatcherEvent,
  type WatchStream,
} from "../../../src/db/mvcc/index.ts";
import { hashKvOf } from "../../../src/lab/simulator/model/hash-model.ts";
import { ModelStore } from "../../../src/lab/simulator/model/store-model.ts";
import { command, rangeRequest, wideCommand, wideRangeRequest } from "./arbitraries.ts";

export type Step =
  | { readonly do: "apply"; readonly command: Command }
  | { readonly do: "range"; readonly request: RangeRequest }
  /** Reads all keys as they were `back` revisions ago, in pages of `limit` keys. */
  | { readonly do: "list"; readonly back: number; readonly limit: number }
  /** Watches all keys from `back` revisions ago, and catches up by `eventsMax` events at a time. */
  | { readonly do: "watch"; readonly back: number; readonly eventsMax: number }
  /** Compacts the history up to `back` revisions ago, and deletes its records. */
  | { readonly do: "compact"; readonly back: number }
  | { readonly do: "commit" | "reopen" | "snapshot" | "hash" }
  | { readonly do: "compact-on"; readonly keysMax: number };

const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** A step with any kind of request. Most requests involve only a few keys. */
export const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ do: fc.constant("apply" as const), command }) },
  { weight: 8, arbitrary: fc.record({ do: fc.constant("range" as const), request: rangeRequest }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constantFrom("commit" as const, "reopen" as const, "snapshot" as const) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("compact-on" as const), keysMax: fc.integer({ min: 1, max: 4 }) }),
  },
);

/** A step that involves most keys or several revisions, and therefore crosses small thresholds. */
export const wideStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 5, arbitrary: fc.record({ do: fc.constant("apply" as const), command: wideCommand }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("range" as const), request: wideRangeRequest }) },
  fc.record({ do: fc.constant("list" as const), back: fc.nat(4), limit: fc.integer({ min: 1, max: 4 }) }),
  fc.record({ do: fc.constant("watch" as const), back: fc.nat(4), eventsMax: fc.constantFrom(1, 3, 500) }),
  fc.record({ do: fc.constantFrom("hash" as const, "commit" as const, "reopen" as const) }),
  fc.record({ do: fc.constant("compact" as const), back: fc.nat(4) }),
);

/** Applies the same steps to a store and to the model, and compares the results. */
export class ModelRun {
  readonly model = new ModelStore();
  refused = 0;
  #engine = new MemoryEngine();
  readonly #watchable: WatchableStore;
  /** Watches all keys from the start, and is read after each command. */
  readonly #stream: WatchStream;
  /** The events that the streams have encoded. */
  readonly #encoded = new WeakMap<Uint8Array, readonly WatcherEvent[]>();
  #applied = 0;

  /** `thresholds` override the store's defaults. */
  constructor(thresholds: Partial<StoreThresholds> = {}) {
    this.#watchable = new WatchableStore(openStore(this.#engine, { ...DEFAULT_THRESHOLDS, ...thresholds }));
    this.#stream = this.#watch(0);
  }

  get #store(): Store {
    return this.#watchable.store;
  }

  step(step: Step): void {
    switch (step.do) {
      case "apply":
        return this.#apply(step.command);
      case "range":
        return this.#range(step.request);
      case "list":
        return this.#list(step);
      case "watch":
        return this.#watchHistory(step);
      case "hash":
        return assert.deepEqual(runAllSteps(this.#store.hashKv(0)), hashKvOf(this.model, 0, this.model));
      case "commit":
        return this.#commit();
      case "compact":
        this.#apply({ type: "compact", revision: this.model.revision - step.back });
        while (!this.#store.continueCompaction(100));
        return;
      case "compact-on":
        return void this.#store.continueCompaction(step.keysMax);
      default:
        return this.#renew(step.do);
    }
  }

  #apply(command: Command): void {
    this.#applied++;
    const { result, events } = this.#watchable.apply(command);
    const expected = this.model.apply(command);
    if ("refused" in result) this.refused++;
    const keptEvents = expected.events.length > this.#store.thresholds.keptEventsMax ? [] : expected.events;
    assert.deepEqual(plain({ result, events }), plain({ result: expected.result, events: keptEvents }));
    assert.deepEqual(plain(this.#takeEvents(this.#stream, 2)), plain(expected.events));
    assert.equal(this.#store.revision, this.model.revision);
    assert.equal(this.#store.liveKeys, this.model.visibleAt(this.model.revision).length);
  }

  #range(request: RangeRequest): void {
    assert.deepEqual(plain(this.#store.range(request)), plain(this.model.range(request)));
  }

  #list({ back, limit }: Extract<Step, { do: "list" }>): void {
    const revision = Math.max(1, this.model.compactRevision, this.model.revision - back);
    for (const [at, { key }] of this.model.visibleAt(revision).entries())
      if (at % limit === 0) this.#range({ ...ALL_KEYS, key, revision, limit });
  }

  #watchHistory({ back, eventsMax }: Extract<Step, { do: "watch" }>): void {
    const startRevision = Math.max(1, this.model.compactRevision + 1, this.model.revision - back);
    const stream = this.#watch(startRevision);
    const expected = this.model.changes.filter(({ main }) => main >= startRevision).map(({ event }) => event);
    assert.deepEqual(plain(this.#takeEvents(stream, eventsMax)), plain(expected));
    stream.close();
  }

  #watch(startRevision: number): WatchStream {
    const stream = this.#watchable.openStream({
      encode: (events) => {
        const bytes = new Uint8Array(0);
        this.#encoded.set(bytes, events);
        return [{ count: events.length, bytes }];
      },
    });
    stream.watch({ ...ALL_KEYS, startRevision });
    return stream;
  }

  /** Lets all watchers catch up, and returns the events that are queued in `stream`. */
  #takeEvents(stream: WatchStream, eventsMax: number): readonly WatcherEvent[] {
    while (!this.#watchable.syncWatchers(eventsMax));
    return stream.take().flatMap((response) => {
      assert.ok(response.type === "events", `a watcher received a response of type ${response.type}`);
      const rest = response.rest?.flatMap(({ bytes }) => this.#encoded.get(bytes) ?? []) ?? [];
      return [...response.events, ...rest];
    });
  }

  #commit(): void {
    this.#store.commit(this.#applied);
    assert.equal(this.#store.sizeBytes, sizeOf(this.#engine));
  }

  /** Replaces the store with one that is reloaded from the engine or from a snapshot. */
  #renew(how: "reopen" | "snapshot"): void {
    const before = this.#store;
    this.#commit();
    if (how === "snapshot") {
      const engine = new MemoryEngine();
      const loader = new SnapshotLoader(engine);
      for (const chunk of this.#store.snapshot()) assert.equal(loader.push(chunk), undefined);
      assert.equal(loader.finish(), undefined);
      this.#engine = engine;
    }
    const store = openStore(this.#engine, before.thresholds);
    assert.equal(store.appliedIndex, this.#applied);
    assert.equal(store.sizeBytes, sizeOf(this.#engine));
    // Compare the hashes last, because hashing completes any pending compaction.
    assert.deepEqual(observed(store), observed(before));
    this.#watchable.replaceStore(store);
  }
}

function openStore(engine: MemoryEngine, thresholds: StoreThresholds): Store {
  const store = runAllSteps(Store.opening(engine, Number.POSITIVE_INFINITY, thresholds));
  assert.ok(store instanceof Store);
  return store;
}

function observed(store: Store): object {
  const { revision, compactRevision, liveKeys } = store;
  // Sort the leases, because a reopened store does not preserve the order in which they were granted.
  const leases = [...store.leases()].sort((a, b) => (a.id < b.id ? -1 : 1));
  return { hash: store.hash(), kv: runAllSteps(store.hashKv(0)), leases, revision, compactRevision, liveKeys };
}

function sizeOf(engine: MemoryEngine): number {
  return (["key", "lease", "meta"] as const)
    .flatMap((table) => [...engine.range(table, {})])
    .reduce((sum, [key, value]) => sum + key.length + value.length, 0);
}

/** Converts every byte array to a Buffer, so that deepEqual compares only the contents. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
