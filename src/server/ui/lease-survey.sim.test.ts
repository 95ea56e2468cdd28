import assert from "node:assert/strict";
import { test } from "node:test";
import { runAllSteps, type Steps } from "../../base/index.ts";
import { MemoryEngine, Store } from "../../db/mvcc/index.ts";
import {
  describeLease,
  LEASES_LISTED_MAX,
  LOCKS_LISTED_MAX,
  rankLeases,
  surveyLocks,
  WAITERS_LISTED_MAX,
} from "./lease-survey.ts";

function put(store: Store, key: string, lease: bigint, value = ""): void {
  if (lease !== 0n && store.lease(lease) === undefined) store.apply({ type: "lease-grant", id: lease, ttlSeconds: 60 });
  store.apply({ type: "put", request: { key: Buffer.from(key), value: Buffer.from(value), lease } });
}

function enter(store: Store, name: string, ...leases: readonly bigint[]): void {
  for (const lease of leases) put(store, `${name}/${lease.toString(16)}`, lease);
}

function locksIn(store: Store, mayRead: Parameters<typeof surveyLocks>[1] = () => true): readonly string[] {
  return runAllSteps(surveyLocks(store, mayRead)).listed.map(
    ({ name, holder, blockedBy, waiting }) => `${name.bytes}: ${holder?.lease ?? blockedBy?.bytes} +${waiting}`,
  );
}

function counting<Result>(work: Steps<Result>): { readonly result: Result; readonly steps: number } {
  for (let steps = 1; ; steps++) {
    const step = work.next();
    if (step.done === true) return { result: step.value, steps };
  }
}

test("the lease survey finds a lock and the next leases to expire among 100,000 leases, in small steps", () => {
  const store = new Store(new MemoryEngine());
  for (let id = 1n; id < 100_000n; id++) put(store, `services/host-${id}`, id);
  enter(store, "zzz/deploy", 100_000n);
  const contests = counting(surveyLocks(store, () => true));
  assert.deepEqual([contests.result.count, contests.result.listed[0]?.holder?.lease], [1, "186a0"]);
  const leases = counting(rankLeases(store, { isShown: () => true, rankOf: (id) => (Number(id) * 7919) % 100_000 }));
  assert.equal(leases.result.count, 100_000);
  const ranks = leases.result.ids.map((id) => (Number(id) * 7919) % 100_000);
  assert.deepEqual(ranks, [...Array(LEASES_LISTED_MAX).keys()]);
  assert.ok(contests.steps >= 100 && leases.steps >= 100);
});

test("the oldest key holds a lock, also with nested names and negative lease ids", () => {
  const store = new Store(new MemoryEngine());
  enter(store, "a", 9n, 1n, -2n);
  enter(store, "a/5", 3n, 4n);
  put(store, "b/7", 8n);
  put(store, "c/settings", 0n);
  enter(store, "c", 1n);
  assert.deepEqual(locksIn(store), ["a: 9 +2", "a/5: 3 +1", "c: c/settings +1"]);
});

test("older data and nested locks do not hide a holder that uses Keelson's client", () => {
  const store = new Store(new MemoryEngine());
  put(store, "deploy/config", 0n);
  put(store, "deploy/7", 8n);
  enter(store, "deploy/staging", 3n);
  put(store, "deploy/9", 9n, '{"holder":"web-1:4711"}');
  enter(store, "deploy", 1n);
  assert.deepEqual(locksIn(store), ["deploy: 9 +1", "deploy/staging: 3 +0"]);
});

test("the first waiters are listed in the order of their arrival, without unrelated keys", () => {
  const store = new Store(new MemoryEngine());
  const leases = Array.from({ length: 30 }, (_, place) => BigInt(100 - place));
  put(store, "blocked/settings", 0n);
  for (const name of ["blocked", "mixed", "mixed/nested"]) enter(store, name, ...leases.slice(0, 3));
  for (const name of ["blocked", "mixed", "mixed/nested"]) enter(store, name, ...leases.slice(3));
  const from = (place: number) => leases.slice(place, place + WAITERS_LISTED_MAX).map((id) => id.toString(16));
  const { listed } = runAllSteps(surveyLocks(store, () => true));
  assert.deepEqual(
    listed.map(({ waiting, waiters }) => [waiting, waiters.map(({ lease }) => lease)]),
    [
      [30, from(0)],
      [29, from(1)],
      [29, from(1)],
    ],
  );
});

test("contenders are recognized by decimal, padded and unsigned lease ids", () => {
  const store = new Store(new MemoryEngine());
  put(store, "a/26", 26n);
  put(store, "a/001B", 27n);
  put(store, "a/ffffffffffffffff", -1n);
  put(store, "5", 5n);
  assert.deepEqual(locksIn(store), ["a: 1a +2"]);
});

test("the lease survey counts all locks, and lists those with the longest queues", () => {
  const store = new Store(new MemoryEngine());
  for (let id = 1n; id <= 200n; id++) enter(store, `lock-${id}`, id);
  enter(store, "wanted", 1n, 2n);
  const { count, listed } = runAllSteps(surveyLocks(store, () => true));
  assert.deepEqual([count, listed.length, listed.at(-1)?.name.bytes], [201, LOCKS_LISTED_MAX, "wanted"]);
});

test("the lease survey neither lists nor counts locks and leases that the user may not read", () => {
  const store = new Store(new MemoryEngine());
  enter(store, "mine", 1n);
  enter(store, "theirs", 2n);
  const found = runAllSteps(surveyLocks(store, (what) => "keys" in what && what.keys.from === "mine/"));
  assert.deepEqual([found.count, found.listed.map(({ name }) => name.bytes)], [1, ["mine"]]);
  assert.deepEqual(runAllSteps(rankLeases(store, { isShown: (id) => id === 1n, rankOf: Number })), {
    count: 1,
    ids: [1n],
  });
});

test("the lease survey truncates a long key, and marks it as truncated", () => {
  const store = new Store(new MemoryEngine());
  put(store, "k".repeat(5000), 1n);
  put(store, "other", 1n);
  assert.deepEqual(describeLease(store, 1n), { id: "1", keys: 2, key: { bytes: "k".repeat(1024), isCut: true } });
});
