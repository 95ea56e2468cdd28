// Members near their memory limit must still be able to catch up and to apply every committed command.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberCommand } from "../../../src/db/replica/index.ts";
import { heapBytes } from "../../support/heap.ts";
import type { Cluster, Host } from "./cluster.ts";
import { bytes, followerOf, leaderOf, put, requireSameStores, resultOf, started } from "./scenario.ts";

const KEYS = 1200;
/** The keys must take several times as much heap as the code that V8 compiles during a test. */
const KEY_BYTES = 4000;
/** Chosen so that KEYS keys take 96% of the store's memory budget. */
const memoryBytesMax = Math.ceil((KEYS * (KEY_BYTES + 158)) / 0.6 / 0.96);
/** Keeps the log so short that a follower that was down needs a snapshot. */
const SHORT_LOG = { memoryBytesMax, snapshotCount: 5, keepEntries: 2 };
const PUTS_AT_ONCE = 100;

function fill(cluster: Cluster, { prefix, keyBytes = KEY_BYTES, lease = 0n }: Filling): void {
  for (let from = 0; from < KEYS; from += PUTS_AT_ONCE) {
    const success = Array.from({ length: PUTS_AT_ONCE }, (_, at) =>
      put(`${prefix}${from + at}`.padEnd(keyBytes), "", lease),
    );
    apply(cluster, { type: "txn", request: { compare: [], success, failure: [] } });
  }
}

interface Filling {
  readonly prefix: string;
  readonly keyBytes?: number;
  readonly lease?: bigint;
}

function apply(cluster: Cluster, command: MemberCommand): void {
  assert.ok(!("refused" in resultOf(cluster.propose(leaderOf(cluster), command))));
}

/** Fills the store, stops a follower, and then replaces every key with a different key. Returns the follower. */
function missEverything(cluster: Cluster): Host {
  fill(cluster, { prefix: "a" });
  cluster.run(3000);
  const follower = followerOf(cluster);
  follower.kill();
  for (let digit = 0; digit < 10; digit++) {
    apply(cluster, { type: "delete-range", request: { key: bytes(`a${digit}`), rangeEnd: bytes(`a${digit}~`) } });
  }
  apply(cluster, put("x", "")); // a compaction keeps the deletions of its own revision
  apply(cluster, { type: "compact", revision: leaderOf(cluster).replica.watchable.store.revision });
  cluster.run(3000);
  fill(cluster, { prefix: "b" });
  cluster.run(3000);
  return follower;
}

/** Calls `look` after each background step (`maintain`) or each event loop iteration (`takeEffects`) of the member. */
function lookAtSteps({ replica }: Host, look: () => void, steps: "maintain" | "takeEffects"): void {
  const step = replica[steps].bind(replica);
  Object.assign(replica, {
    [steps]: (now: number) => {
      const result = step(now);
      look();
      return result;
    },
  });
}

test("a follower near its memory limit never holds both the old and the new store during a snapshot", () => {
  const cluster = started({ limits: SHORT_LOG });
  const follower = missEverything(cluster);
  follower.start();
  const before = heapBytes();
  let peak = before;
  const look = (): void => {
    if (cluster.snapshotsInstalled === 0) peak = Math.max(peak, heapBytes());
  };
  lookAtSteps(follower, look, "maintain");
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
  assert.ok(peak - before < (KEYS * KEY_BYTES) / 2, `the heap grew by ${peak - before} bytes`);
  assert.deepEqual(follower.replica.alarms(), []);
});

test("a follower with enough memory for two stores serves reads throughout a snapshot installation", () => {
  const cluster = started({ limits: { ...SHORT_LOG, memoryBytesMax: 3 * memoryBytesMax } });
  const follower = missEverything(cluster);
  follower.start();
  const { watchable } = follower.replica;
  lookAtSteps(follower, () => assert.ok("kvs" in watchable.store.range({ key: bytes("x") })), "takeEffects");
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
});

test("while swapping stores, a follower rejects reads, and it recovers the new store after a power loss", () => {
  const cluster = started({ limits: SHORT_LOG });
  const follower = missEverything(cluster);
  follower.start();
  const { store } = follower.replica.watchable;
  cluster.until(() => store.phase === "replaced", { what: "the old store to be freed" });
  assert.equal(follower.replica.watchable.store, store, "the new store isn't open yet");
  assert.deepEqual(store.range({ key: bytes("a"), rangeEnd: bytes("b"), countOnly: true }), {
    refused: "store-replaced",
  });
  follower.crash();
  follower.start();
  assert.equal(follower.replica.watchable.store.liveKeys, KEYS + 1);
  requireSameStores(cluster);
});

for (const outage of ["kill", "crash"] as const) {
  test(`a follower near its memory limit catches up after a ${outage} at any step of a snapshot`, () => {
    const cluster = started({ limits: SHORT_LOG });
    const follower = missEverything(cluster);
    const states = new Set<string>();
    // Each run lasts longer than the previous run, until the snapshot is installed.
    for (let turns = 1; !states.has("new"); turns += 7) {
      follower.start();
      const { watchable, appliedIndex } = follower.replica;
      assert.ok([KEYS, KEYS + 1].includes(watchable.store.liveKeys), "either the old or the new store is complete");
      states.add(watchable.store.liveKeys === KEYS ? "old" : "new");
      let left = turns;
      lookAtSteps(follower, () => left--, "takeEffects");
      cluster.until(() => left <= 0 || watchable.store.phase === "replaced", {
        what: `turn ${turns} after ${appliedIndex}`,
      });
      follower[outage]();
    }
    assert.equal(states.size, 2);
    follower.start();
    requireSameStores(cluster);
  });
}

test("a follower near its memory limit keeps its store if a snapshot transfer fails, and catches up later", () => {
  const cluster = started({ voters: 5, limits: SHORT_LOG });
  const follower = missEverything(cluster);
  follower.start();
  const { replica } = follower;
  const receive = replica.receive.bind(replica);
  let chunks = 0;
  replica.receive = (message, now) => {
    if (message.type === "StoreChunk") chunks++;
    return receive(message, now);
  };
  cluster.until(() => chunks > 20, { what: "a part of the store" });
  cluster.cutOff(follower.id);
  leaderOf(cluster).kill();
  cluster.run(10_000);
  assert.equal(replica.watchable.store.countKeys({ key: bytes("a"), rangeEnd: bytes("b") }), KEYS);
  cluster.heal();
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 1);
});

test("watchers get no events from an installed snapshot until the replica has reported its auth state", () => {
  const cluster = started({ limits: SHORT_LOG });
  fill(cluster, { prefix: "a" });
  cluster.run(3000);
  const follower = followerOf(cluster);
  follower.kill();
  for (let count = 0; count < 20; count++) apply(cluster, put("secret", ""));
  cluster.run(3000);
  follower.start();
  const { replica } = follower;
  const { store } = replica.watchable;
  const stream = replica.watchable.openStream();
  stream.watch({ key: bytes("secret") });
  cluster.until(() => store.phase === "replaced", { what: "the old store to be freed" });
  follower.turn((_, now) => {
    for (let steps = 0; steps < 100; steps++) replica.maintain(now);
    assert.notEqual(replica.watchable.store, store);
    assert.equal(stream.pendingEvents, 0);
  });
  cluster.until(() => stream.pendingEvents === 20, { what: "the events" });
});

test("a follower that catches up from the log compacts the old keys before it adds the new ones", () => {
  const cluster = started({ limits: { memoryBytesMax, compactedRecords: 2 } });
  const follower = missEverything(cluster);
  follower.start();
  const { store } = follower.replica.watchable;
  let peak = 0;
  const look = (): void => {
    peak = Math.max(peak, store.memoryBytes);
  };
  lookAtSteps(follower, look, "takeEffects");
  requireSameStores(cluster);
  assert.equal(cluster.snapshotsInstalled, 0);
  assert.ok(peak < 0.7 * memoryBytesMax, `${peak} of ${memoryBytesMax} bytes`);
});

for (const outage of ["no outage", "a power loss"]) {
  test(`revoking a lease with more keys than one request may delete uses bounded memory, with ${outage}`, () => {
    const limits = { memoryBytesMax: 600_000, commitRows: 50, stepUnits: 400 };
    const cluster = started({ voters: 1, limits });
    const host = leaderOf(cluster);
    apply(cluster, { type: "lease-grant", id: 7n, ttlSeconds: 3600 });
    fill(cluster, { prefix: "k", keyBytes: 5, lease: 7n });
    cluster.run(3000);
    host.turn((replica, now) => assert.ok("id" in replica.propose({ type: "lease-revoke", id: 7n }, now)));
    if (outage === "a power loss") {
      const { store } = host.replica.watchable;
      const { flushedCommits } = store;
      cluster.until(() => store.phase === "applying" && store.flushedCommits > flushedCommits, {
        what: "rows that are written ahead",
      });
      cluster.run(300);
      assert.ok(store.phase === "applying");
      host.crash();
      host.start();
      assert.equal(host.replica.watchable.store.liveKeys, KEYS);
    }
    const { store } = host.replica.watchable;
    let peak = 0;
    const isRevoked = (): boolean => {
      peak = Math.max(peak, store.pendingWrites);
      return store.lease(7n) === undefined;
    };
    cluster.until(isRevoked, { what: "the lease revocation" });
    assert.ok(peak < KEYS / 10, `${peak} rows waited for a commit`);
    cluster.run(3000);
    host.crash();
    host.start();
    assert.equal(host.replica.watchable.store.liveKeys, 0);
  });
}

test("a slow storage engine applies backpressure, so that unflushed values stay within unflushedBytesMax", () => {
  const [unflushedBytesMax, value] = [100_000, "x".repeat(10_000)];
  const cluster = started({ voters: 1, limits: { unflushedBytesMax } });
  const host = leaderOf(cluster);
  const { store } = host.replica.watchable;
  let peak = 0;
  for (let count = 0; count < 100; count++) {
    apply(cluster, put("large", value));
    peak = Math.max(peak, store.unflushedBytes);
  }
  assert.ok(peak > unflushedBytesMax, "the engine is slower than the log");
  assert.ok(peak < unflushedBytesMax + 2 * value.length, `${peak} bytes weren't durable`);
});
