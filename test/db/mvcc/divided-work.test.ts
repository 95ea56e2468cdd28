// Work that is divided into several durable steps, observed after each step: by a restart, and by the readers of files.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, runAllSteps } from "../../../src/base/index.ts";
import { restoreBackup, revisionIn } from "../../../src/db/mvcc/backup.ts";
import { indexBackup } from "../../../src/db/mvcc/backup-index.ts";
import { BoltFile } from "../../../src/db/mvcc/bolt/reader.ts";
import { bytesOf, textOf } from "../../../src/db/mvcc/bytes.ts";
import { COMMIT_BYTES, MemoryEngine, SnapshotLoader, Store } from "../../../src/db/mvcc/index.ts";
import { decodeKeyValue } from "../../../src/db/mvcc/key-value.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Returns each key with its last revision, or undefined if the store does not have this revision. */
function keysAt(store: Store, revision: number): readonly string[] | undefined {
  const found = store.range({ ...ALL_KEYS, revision, keysOnly: true });
  return "kvs" in found ? found.kvs.map(({ key, modRevision }) => `${textOf(key)}@${modRevision}`) : undefined;
}

/** Everything that a backup preserves. */
function contentOf(store: Store) {
  const leases = store.leases().map(({ id }) => [id, store.leaseKeys(id).map(textOf)]);
  return { keys: keysAt(store, 0), leases, history: runAllSteps(store.hashKv(0)), revision: store.revision };
}

function stateOf(store: Store) {
  const { appliedIndex, sizeBytes, finishedCompactRevision } = store;
  return { ...contentOf(store), appliedIndex, sizeBytes, finishedCompactRevision, meta: store.getMeta("owner") };
}

/** Overwrites and deletes keys, replaces the previous round's lease, and changes the metadata. */
function writeRound(store: Store, round: number, valueBytes: number): void {
  const random = new Prng(round);
  const randomKey = () => bytesOf(`k${random.integer({ from: 0, to: 9 })}`);
  const lease = BigInt(round);
  store.apply({ type: "lease-grant", id: lease, ttlSeconds: 60 });
  for (let step = 0; step < 20; step++) {
    const value = new Uint8Array(valueBytes).fill(step);
    store.apply({ type: "put", request: { key: randomKey(), value, lease: step % 3 === 0 ? lease : 0n } });
    if (step % 4 === 0) store.apply({ type: "delete-range", request: { key: randomKey() } });
    if (step === 2) store.apply({ type: "lease-revoke", id: lease - 1n });
  }
  store.putMeta("owner", Uint8Array.of(round));
}

function finishCompaction(store: Store): Store {
  while (!store.continueCompaction(100));
  return store;
}

function backupReader(store: Store) {
  const file = Buffer.concat([...store.backup().chunks]);
  return (at: number, length: number) => file.subarray(at, at + length);
}

function viaBackup(store: Store): Store {
  const engine = new MemoryEngine();
  runAllSteps(restoreBackup(engine, backupReader(store)));
  return new Store(engine);
}

function viaSnapshot(store: Store): Store {
  const engine = new MemoryEngine();
  const loader = new SnapshotLoader(engine);
  for (const chunk of store.snapshot()) loader.push(chunk);
  assert.equal(loader.finish(), undefined);
  return new Store(engine);
}

for (const rowsAhead of [0, 15]) {
  test(`a crash within a split commit leaves the state before it, with ${rowsAhead} rows written ahead`, () => {
    const engine = new MemoryEngine();
    const store = new Store(engine);
    writeRound(store, 1, 10);
    store.commit(1);
    engine.flush();
    const before = stateOf(store);
    const change = (target: Store): void => {
      writeRound(target, 2, COMMIT_BYTES / 8);
      target.apply({ type: "compact", revision: before.revision + 8 }); // deletes both old and uncommitted rows
      finishCompaction(target);
      if (rowsAhead > 0) assert.ok(target.commitAhead(rowsAhead));
      target.commit(2);
    };
    change(store);
    const after = stateOf(store);
    const parts = store.unflushedCommits;
    assert.ok(parts >= 3, "the commit is split");

    for (let survivors = 1; survivors < parts; survivors++) {
      const crashed = engine.crash({ survivors });
      const recovered = new Store(crashed);
      assert.deepEqual(stateOf(recovered), before, `after part ${survivors}`);
      change(recovered);
      assert.deepEqual(stateOf(new Store(crashed)), after, `replayed after part ${survivors}`);
    }
    assert.deepEqual(stateOf(new Store(engine.crash({ survivors: parts }))), after);
  });
}

test("a snapshot and a backup that are loaded in several commits are complete", () => {
  const store = new Store(new MemoryEngine());
  writeRound(store, 1, COMMIT_BYTES / 16);
  store.commit(1);
  for (const copy of [viaSnapshot(store), viaBackup(store)]) {
    assert.ok(copy.unflushedCommits > 1, "the load is split");
    assert.deepEqual(contentOf(copy), contentOf(store));
  }
});

/** Commits and yields after each step of repeated compactions. `expected` has finished the same compactions. */
function* compactionSteps() {
  const engine = new MemoryEngine();
  const store = new Store(engine);
  const expected = new Store(new MemoryEngine());
  for (let round = 1; round <= 4; round++) {
    for (const each of [store, expected]) {
      writeRound(each, round, 10);
      each.apply({ type: "compact", revision: each.revision - 3 });
    }
    finishCompaction(expected);
    // The fourth compaction is requested while the third is still running.
    const stepsMax = round === 3 ? 4 : Number.POSITIVE_INFINITY;
    for (let step = 0; step < stepsMax && store.compaction !== "done"; step++) {
      store.continueCompaction(2, { batchChunks: 2 });
      store.commit(round);
      engine.flush();
      yield { engine, store, expected };
    }
    assert.equal(store.compaction === "done", round !== 3);
  }
}

test("a restart, a snapshot or a restore at any step of a compaction has the same keys, and finishes it", () => {
  for (const { engine, store, expected } of compactionSteps()) {
    for (const copy of [new Store(engine.crash()), viaSnapshot(store), viaBackup(store)]) {
      assert.deepEqual(contentOf(copy), contentOf(expected));
      assert.deepEqual(contentOf(finishCompaction(copy)), contentOf(expected));
      assert.equal(recordCount(copy), recordCount(expected));
    }
  }
});

function recordCount(store: Store): number {
  store.commit(store.appliedIndex);
  return [...new BoltFile(backupReader(store)).rows("key")].length;
}

test("a backup from any step of a compaction offers exactly the revisions that the store does", () => {
  for (const { store, expected } of compactionSteps()) {
    const read = backupReader(store);
    const file = new BoltFile(read);
    assert.equal(revisionIn(file), expected.revision);
    for (let revision = 0; revision <= expected.revision + 1; revision++) {
      const index = indexBackup(file, { prefix: new Uint8Array(0), revision });
      const kvs =
        "records" in index ? index.records.map(({ at, length }) => decodeKeyValue(read(at, length))) : undefined;
      const keys = kvs?.map(({ key, modRevision }) => `${textOf(key)}@${modRevision}`);
      assert.deepEqual(keys, keysAt(expected, revision), `revision ${revision}`);
    }
  }
});
