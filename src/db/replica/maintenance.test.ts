import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryEngine, Store, WatchableStore, type Write } from "../mvcc/index.ts";
import { Maintenance } from "./maintenance.ts";

const COMMIT_ROWS = 5000;
/** Twice COMMIT_ROWS, plus a few metadata rows. */
const ROWS_MAX = 10_010;
const KEYS = 30_000;
const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** Records the number of rows in the largest commit. */
class CommitSizeEngine extends MemoryEngine {
  largest = 0;

  override commit(writes: readonly Write[]): void {
    this.largest = Math.max(this.largest, writes.length);
    super.commit(writes);
  }
}

function started(isShortOfSpace = false) {
  const engine = new CommitSizeEngine();
  const watchable = new WatchableStore(new Store(engine));
  const limits = {
    commitRows: COMMIT_ROWS,
    commitIntervalMs: 1000,
    compactedRecords: 1000,
    syncedEvents: 500,
    unflushedBytesMax: 2 ** 27,
  };
  const maintenance = new Maintenance(watchable, limits, 0, () => isShortOfSpace);
  const put = (count: number): void => {
    for (let at = 0; at < count; at++)
      watchable.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.from("v") } });
  };
  return { engine, watchable, maintenance, put };
}

test("a large commit completes while clients keep writing", () => {
  const { engine, watchable, maintenance, put } = started();
  put(KEYS);
  let turns = 0;
  for (; watchable.store.appliedIndex === 0 && turns < 100; turns++) {
    put(1500);
    maintenance.work(0, 1);
  }
  assert.ok(turns < 100, "there was no commit");
  assert.ok(engine.largest <= ROWS_MAX, `${engine.largest} rows at once`);
});

test("engine commits stay small when many keys are deleted and compacted", () => {
  const { engine, watchable, maintenance, put } = started();
  put(KEYS);
  while (maintenance.isDue) maintenance.work(0, 1);
  watchable.apply({ type: "delete-range", request: everything });
  watchable.apply({ type: "compact", revision: watchable.store.revision });
  while (maintenance.isDue) maintenance.work(0, 2);
  assert.equal(watchable.store.compaction, "done");
  assert.ok(engine.largest <= ROWS_MAX, `${engine.largest} rows at once`);
});

for (const isDiskStalled of [false, true]) {
  test(`a long deletion with ample memory ${isDiskStalled ? "doesn't wait for a stalled disk" : "commits in chunks"}`, () => {
    const engine = new MemoryEngine();
    const store = new Store(engine);
    const keys = 35_000;
    for (let at = 0; at < keys; at++)
      store.apply({ type: "put", request: { key: Buffer.from(`k${at}`), value: Buffer.of() } });
    store.commit(1);
    const limits = {
      commitRows: 5000,
      commitIntervalMs: 1000,
      compactedRecords: 1000,
      syncedEvents: 500,
      unflushedBytesMax: 2 ** 27,
    };
    const maintenance = new Maintenance(new WatchableStore(store), limits, 0);
    const deletion = store.applying({
      type: "delete-range",
      request: { key: Buffer.from("k"), rangeEnd: Buffer.from("l") },
    });
    let [turns, peak] = [0, 0];
    while (maintenance.freeMemory({ isShortOfMemory: false }) || deletion.next().done !== true) {
      assert.ok(++turns < 100, "the deletion makes progress");
      peak = Math.max(peak, store.pendingWrites);
      if (!isDiskStalled) engine.flush();
    }
    assert.equal(peak < 21_000, !isDiskStalled, `${peak} rows waited for a commit`);
  });
}

for (const mode of ["in the background", "with a waiting caller", "under space pressure"]) {
  const isLimited = mode === "in the background";
  test(`compaction scans ${mode} ${isLimited ? "use a tenth of the time" : "run at full speed"}`, () => {
    const { watchable, maintenance, put } = started(mode === "under space pressure");
    put(3000);
    const [chunkMs, totalMs] = [10, 5000];
    let busyMs = 0;
    for (let now = 0; now < totalMs; now += chunkMs) {
      put(1);
      watchable.apply({ type: "compact", revision: watchable.store.revision });
      if (mode === "with a waiting caller") maintenance.expediteCompaction();
      if (now % 100 === 0) maintenance.tick(now, 0);
      if (!maintenance.isDue) continue;
      maintenance.work(now, 0);
      maintenance.worked(chunkMs);
      busyMs += chunkMs;
    }
    assert.equal((busyMs / totalMs).toFixed(1), isLimited ? "0.1" : "1.0");
  });
}

test("an idle member commits the deletions of a compaction that finishes after the last commit", () => {
  const { watchable, maintenance, put } = started();
  for (const count of [10, 10]) put(count);
  watchable.apply({ type: "compact", revision: watchable.store.revision });
  maintenance.commit(0, 1);
  maintenance.work(0, 1);
  maintenance.tick(1000, 1);
  maintenance.work(1000, 1);
  assert.equal(watchable.store.pendingWrites, 0);
});

for (const putsPerTurn of [200, 4000]) {
  test(`compaction keeps up with ${putsPerTurn} puts per event loop iteration`, () => {
    const { watchable, maintenance, put } = started();
    const { store } = watchable;
    for (let now = 0; store.operations.puts < 30_000; now += 10) {
      for (let puts = 0; puts < putsPerTurn && !maintenance.holdsEntries(); puts += 200) put(200);
      watchable.apply({ type: "compact", revision: store.revision });
      maintenance.tick(now, 0);
      maintenance.work(now, 0);
      maintenance.worked(50);
      const backlog = store.operations.puts - store.operations.compacted;
      assert.ok(backlog < 8000, `${backlog} versions are stored`);
    }
  });
}

test("a compaction scan delays applying entries only while it can run, and not during an offline replay", () => {
  const { watchable, maintenance, put } = started();
  put(2000);
  assert.equal(maintenance.holdsEntries(), false);
  const reader = { at: 1 };
  watchable.store.holdHistory(reader);
  watchable.apply({ type: "compact", revision: watchable.store.revision });
  put(2000);
  assert.equal(maintenance.holdsEntries(), false);
  watchable.store.releaseHistory(reader);
  put(2000);
  assert.equal(maintenance.holdsEntries(), true);
  maintenance.releaseEntries();
  assert.equal(maintenance.holdsEntries(), false);
});
