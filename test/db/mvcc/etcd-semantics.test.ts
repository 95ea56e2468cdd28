// Checks that the store follows etcd's semantics in edge cases.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Applied,
  checkTxn,
  MemoryEngine,
  type RequestOp,
  SnapshotLoader,
  Store,
  WatchableStore,
} from "../../../src/db/mvcc/index.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const put = (store: Store, key: string, value = ""): Applied =>
  store.apply({ type: "put", request: { key: bytes(key), value: bytes(value) } });
const erase = (store: Store, key: string): Applied =>
  store.apply({ type: "delete-range", request: { key: bytes(key) } });
const compact = (store: Store, revision: number): Applied["result"] =>
  store.apply({ type: "compact", revision }).result;
const putOp = (key: string): RequestOp => ({ type: "put", request: { key: bytes(key), value: bytes("") } });
const newStore = (): Store => new Store(new MemoryEngine());

test("a store starts at revision 1, and a no-op deletion does not increase the revision", () => {
  const store = newStore();
  assert.equal(store.revision, 1);
  erase(store, "absent");
  assert.equal(store.revision, 1);
  put(store, "a");
  assert.equal(store.revision, 2);
});

test("a deleted key starts again with version 1", () => {
  const store = newStore();
  put(store, "a");
  put(store, "a");
  erase(store, "a");
  const { events } = put(store, "a");
  assert.deepEqual(
    events.map(({ kv }) => [kv.version, kv.createRevision, kv.modRevision]),
    [[1, 5, 5]],
  );
});

test("compaction rejects repeated, zero and future revisions, and reads below the compacted revision fail", () => {
  const store = newStore();
  for (let count = 0; count < 4; count++) put(store, "a", String(count));
  assert.deepEqual(compact(store, 0), { refused: "compacted" });
  assert.deepEqual(compact(store, 6), { refused: "future-revision" });
  assert.deepEqual(compact(store, 4), { type: "compact", revision: 5 });
  assert.deepEqual(compact(store, 4), { refused: "compacted" });
  assert.ok("kvs" in store.range({ key: bytes("a"), revision: 4 }));
  assert.deepEqual(store.range({ key: bytes("a"), revision: 3 }), { refused: "compacted" });
  assert.deepEqual(store.range({ key: bytes("a"), revision: 6 }), { refused: "future-revision" });
});

test("a watcher at the compacted revision sees that revision's deletion; an earlier watcher gets 'compacted'", () => {
  const store = newStore();
  put(store, "a");
  erase(store, "a");
  compact(store, 3);
  store.continueCompaction(100);
  const watchable = new WatchableStore(store);
  const stream = watchable.openStream();
  stream.watch({ key: bytes("a"), startRevision: 3 });
  stream.watch({ key: bytes("a"), startRevision: 2 });
  while (!watchable.syncWatchers(10));
  const told = stream.take().map((one) => [one.watchId, one.type, one.type === "events" && one.events[0]?.type]);
  assert.deepEqual(told, [
    [0, "events", "delete"],
    [1, "compacted", false],
  ]);
});

test("a Txn comparison over a range succeeds only if it holds for every key", () => {
  for (const odd of ["a", "b", "c", "none"]) {
    const store = newStore();
    for (const key of ["a", "b", "c"]) put(store, key, key === odd ? "odd" : "even");
    const range = { key: bytes("a"), rangeEnd: bytes("z") };
    const compare = [{ ...range, target: "value", result: "equal", operand: bytes("even") }] as const;
    const { result } = store.apply({ type: "txn", request: { compare, success: [], failure: [] } });
    assert.partialDeepStrictEqual(result, { succeeded: odd === "none" }, `the odd key is ${odd}`);
  }
});

test("cancelling a watcher drops its queued events, but not those of the stream's other watchers", () => {
  const watchable = new WatchableStore(newStore());
  const stream = watchable.openStream();
  for (let count = 0; count < 2; count++) stream.watch({ key: bytes("a") });
  watchable.apply({ type: "put", request: { key: bytes("a"), value: bytes("") } });
  stream.cancel(0);
  assert.deepEqual(
    stream.take().map(({ watchId, type }) => [watchId, type]),
    [[1, "events"]],
  );
});

test("revoking a lease deletes its keys in one revision, in key order", () => {
  const store = newStore();
  store.apply({ type: "lease-grant", id: 7n, ttlSeconds: 10 });
  for (const key of ["c", "a", "b"]) {
    store.apply({ type: "put", request: { key: bytes(key), value: bytes(""), lease: 7n } });
  }
  put(store, "b"); // a put without a lease detaches the key
  const { events } = store.apply({ type: "lease-revoke", id: 7n });
  assert.deepEqual(
    events.map(({ type, kv }) => [type, Buffer.from(kv.key).toString(), kv.modRevision]),
    [
      ["delete", "a", 6],
      ["delete", "c", 6],
    ],
  );
});

test("checkTxn enforces the 128-operation limit across nesting levels and rejects duplicate keys", () => {
  const txn = (...success: RequestOp[]) => ({ compare: [], success, failure: [] });
  const puts = (count: number): RequestOp[] => Array.from({ length: count }, (_, at) => putOp(`k${at}`));
  const erased: RequestOp = { type: "delete-range", request: { key: bytes("a"), rangeEnd: bytes("c") } };
  assert.equal(checkTxn(txn(...puts(128))), undefined);
  assert.deepEqual(checkTxn(txn(...puts(129))), { refused: "too-many-operations" });
  assert.equal(checkTxn(txn({ type: "txn", request: txn(...puts(127)) })), undefined);
  assert.deepEqual(checkTxn(txn({ type: "txn", request: txn(...puts(128)) })), { refused: "too-many-operations" });
  assert.deepEqual(checkTxn(txn(putOp("a"), putOp("a"))), { refused: "duplicate-key" });
  assert.deepEqual(checkTxn(txn(putOp("b"), erased)), { refused: "duplicate-key" });
  assert.equal(checkTxn(txn(putOp("c"), erased, erased)), undefined);
  assert.equal(checkTxn({ compare: [], success: [putOp("a")], failure: [putOp("a")] }), undefined);
});

test("a watch progress response follows all earlier events, and is withheld while a watcher is catching up", () => {
  const watchable = new WatchableStore(newStore());
  const stream = watchable.openStream();
  stream.watch({ key: bytes("a"), startRevision: 3 });
  put(watchable.store, "before the watchable"); // revision 2
  watchable.apply({ type: "put", request: { key: bytes("a"), value: bytes("3") } });
  assert.ok(stream.progress());
  assert.deepEqual(
    stream.take().map(({ type }) => type),
    ["events", "progress"],
  );
  stream.watch({ key: bytes("a"), startRevision: 1 });
  assert.equal(stream.progress(), false);
});

test("SnapshotLoader rejects corrupt, truncated and unrecognized input", () => {
  const store = newStore();
  put(store, "a", "value");
  store.commit(1);
  const whole = Buffer.concat([...store.snapshot()]);
  const load = (image: Uint8Array): string | undefined => {
    const loader = new SnapshotLoader(new MemoryEngine());
    return loader.push(image) ?? loader.finish();
  };
  assert.equal(load(whole), undefined);
  assert.equal(load(whole.subarray(0, -1)), "incomplete");
  assert.equal(load(bytes("something else")), "not a snapshot");
  for (let at = 0; at < whole.length; at++) {
    const damaged = Buffer.from(whole);
    damaged[at] = (damaged[at] ?? 0) ^ 1;
    assert.notEqual(load(damaged), undefined, `byte ${at}`);
  }
});
