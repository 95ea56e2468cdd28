// Tests commands that are applied incrementally. A partial change must not be visible between steps, and each step must
// be short. Set KEELSON_SEED to generate other sequences.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Command, MemoryEngine, SnapshotLoader, StepBudget, Store } from "../../../src/db/mvcc/index.ts";
import { command } from "./arbitraries.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261218);
const replay = `KEELSON_SEED=${seed} node --test test/db/mvcc/steps.sim.test.ts`;
const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** Returns all the state that a client can read. Does not modify the store. */
function readable(store: Store) {
  const { revision, compactRevision } = store;
  const leases = new Map(Array.from(store.leaseIds(), (id) => [id, store.leaseKeys(id)]));
  const past = Array.from({ length: Math.min(revision, 4) }, (_, back) =>
    store.range({ ...everything, revision: revision - back }),
  );
  const history = [...store.history({ from: Math.max(compactRevision, 1), to: revision })];
  return { revision, compactRevision, leases, past, history };
}

test(`applying a command incrementally gives the same result and exposes no partial change (${replay})`, async () => {
  let steps = 0;
  const property = fc.property(fc.array(command, { maxLength: 40, size: "max" }), (commands) => {
    const [store, atOnce] = [new Store(new MemoryEngine()), new Store(new MemoryEngine())];
    for (const one of commands) {
      const before = readable(store);
      const applying = store.applying(one, { budget: new StepBudget(1) });
      let step = applying.next();
      for (; step.done !== true; step = applying.next()) {
        steps++;
        assert.deepEqual(readable(store), before);
      }
      assert.deepEqual(step.value, atOnce.apply(one));
      assert.equal(store.hash(), atOnce.hash());
    }
  });
  await fc.assert(property, { seed, numRuns: 300 });
  assert.ok(steps > 1000, String(steps));
});

const count = 20_000;
const lease = 7n;
const long: Readonly<Record<string, Command>> = {
  "a deletion": { type: "delete-range", request: everything },
  "a deletion that returns the previous values": { type: "delete-range", request: { ...everything, prevKv: true } },
  "a lease revocation": { type: "lease-revoke", id: lease },
  "a transaction": {
    type: "txn",
    request: { compare: [], success: [{ type: "delete-range", request: everything }], failure: [] },
  },
};

for (const [name, one] of Object.entries(long)) {
  test(`no step of ${name} changes more than 1,000 of ${count} keys`, () => {
    const store = new Store(new MemoryEngine());
    store.apply({ type: "lease-grant", id: lease, ttlSeconds: 10 });
    for (let at = 0; at < count; at++)
      store.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.from("v"), lease } });
    let [longest, before] = [0, store.pendingWrites];
    for (const _ of store.applying(one)) {
      longest = Math.max(longest, store.pendingWrites - before);
      before = store.pendingWrites;
    }
    assert.equal(store.liveKeys, 0);
    assert.ok(longest > 0 && longest <= 1000, `${longest} keys in one step`);
  });
}

test("a compaction batch removes at most 1,000 records, even if they all belong to one key", () => {
  const store = new Store(new MemoryEngine());
  for (let at = 0; at < count; at++)
    store.apply({ type: "put", request: { key: Buffer.from("k"), value: Buffer.from("v") } });
  store.commit(1);
  for (const back of [count / 2, 1]) {
    store.apply({ type: "compact", revision: store.revision - back });
    for (let chunk = 0; chunk < 5; chunk++) {
      const before = store.pendingWrites;
      store.continueCompaction(1000);
      assert.ok(store.pendingWrites - before <= 1000, `${store.pendingWrites - before} records`);
    }
  }
  while (!store.continueCompaction(1000));
  store.commit(2);
  const left = [...store.history({ from: store.compactRevision, to: store.revision })];
  assert.equal(left.length, 2, "both compactions have removed their records");
  assert.ok(store.sizeBytes < 500, `${store.sizeBytes} bytes`);
});

test("crash recovery removes the uncommitted rows of commitAhead in a single engine commit", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (let key = 0; key < count; key++)
    store.apply({ type: "put", request: { key: Buffer.from(`k${key}`), value: Buffer.from("v") } });
  assert.ok(store.commitAhead(count));
  engine.flush();
  const found = engine.crash();
  assert.equal(new Store(found).liveKeys, 0);
  assert.equal(found.commits, 1);
  assert.deepEqual([...found.range("key", {})], []);
});

test("the store hash does not depend on how far a compaction has progressed", () => {
  const hashes = Array.from({ length: 12 }, (_, chunks) => {
    const store = new Store(new MemoryEngine());
    for (const key of ["a", "b", "c", "a", "b", "c", "a", "b", "c"])
      store.apply({ type: "put", request: { key: Buffer.from(key), value: Buffer.from("v") } });
    store.apply({ type: "compact", revision: store.revision });
    for (let chunk = 0; chunk < chunks; chunk++) store.continueCompaction(1);
    return store.hash();
  });
  assert.equal(new Set(hashes).size, 1);
});

test("a commit that is written in chunks with commitAhead is atomic across a crash", () => {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  for (let key = 0; key < 50; key++)
    store.apply({ type: "put", request: { key: Buffer.from(`k${key}`), value: Buffer.from("v") } });
  store.commit(50);
  engine.flush();
  store.apply({ type: "delete-range", request: everything });
  const chunks = 4;
  for (let chunk = 0; chunk < chunks; chunk++) store.commitAhead(10);
  for (let survivors = 0; survivors <= chunks; survivors++) {
    const found = new Store(engine.crash({ survivors }));
    assert.deepEqual([found.liveKeys, found.revision, found.appliedIndex], [50, 51, 50]);
    assert.equal([...found.history({ from: 2, to: 51 })].length, 50);
  }
  const streamed = new MemoryEngine();
  const loader = new SnapshotLoader(streamed);
  for (const chunk of store.snapshot()) assert.equal(loader.push(chunk), undefined);
  loader.finish();
  assert.equal(new Store(streamed).liveKeys, 50);
  store.commit(51);
  engine.flush();
  assert.deepEqual([new Store(engine.crash()).liveKeys, store.pendingWrites], [0, 0]);
});

test("leases granted by TTL puts in a transaction become visible only when the transaction completes", () => {
  const store = new Store(new MemoryEngine());
  const success = [1n, 2n, 3n].map((id) => ({
    type: "put" as const,
    request: { key: Buffer.from(`k${id}`), value: Buffer.from("v"), lease: id, ttlSeconds: 5 },
  }));
  const txn = { type: "txn", request: { compare: [], success, failure: [] }, timeMs: 1 } as const;
  const listed = Array.from(store.applying(txn, { budget: new StepBudget(1) }), () => [...store.leaseIds()]);
  assert.ok(listed.length >= 3);
  assert.deepEqual(listed.flat(), []);
  assert.deepEqual([...store.leaseIds()], [1n, 2n, 3n]);
});
