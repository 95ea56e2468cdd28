// The KV service over gRPC.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryEngine, Store } from "../../../src/db/mvcc/index.ts";
import { Election, KV, Maintenance } from "../../../src/protocol/etcd/proto/index.ts";
import { serveMember } from "../../support/memory-host.ts";
import { wholeReplica } from "../../support/whole-replica.ts";
import { failureOf, TestClient } from "./grpc-client.ts";
import { serveFollower, serveLearner } from "./member-states.ts";
import { bytes, text } from "./text.ts";

test("Put, Range and DeleteRange return the expected results and response headers", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const put = await client.call(KV, "put", { key: bytes("a"), value: bytes("1") });
  assert.deepEqual(
    [put.header?.clusterId, put.header?.memberId, put.header?.revision, put.header?.raftTerm, put.prevKv],
    [served.member.clusterId, served.member.memberId, 2n, 1n, undefined],
  );
  const again = await client.call(KV, "put", { key: bytes("a"), value: bytes("2"), prevKv: true });
  assert.equal(text(again.prevKv?.value), "1");
  const range = await client.call(KV, "range", { key: bytes("a") });
  assert.deepEqual([range.count, range.more, range.header?.revision], [1n, false, 3n]);
  const [kv] = range.kvs;
  assert.deepEqual([text(kv?.value), kv?.createRevision, kv?.modRevision, kv?.version], ["2", 2n, 3n, 2n]);
  const removed = await client.call(KV, "deleteRange", { key: bytes("a"), prevKv: true });
  assert.deepEqual([removed.deleted, removed.header?.revision, text(removed.prevKvs[0]?.value)], [1n, 4n, "2"]);
});

test("invalid KV requests fail with etcd's status codes and messages", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const invalid = (details: string) => ({ code: 3, details: `etcdserver: ${details}` });
  const key = bytes("k");
  const emptyPut = { request: { case: "requestPut" as const, value: {} } };
  const nested = (value: object) => ({ request: { case: "requestTxn" as const, value } });
  const failures: readonly (readonly [() => Promise<unknown>, object])[] = [
    [() => client.call(KV, "range", {}), invalid("key is not provided")],
    [() => client.call(KV, "put", {}), invalid("key is not provided")],
    [() => client.call(KV, "put", { key, value: key, ignoreValue: true }), invalid("value is provided")],
    [() => client.call(KV, "put", { key, lease: 1n, ignoreLease: true }), invalid("lease is provided")],
    [() => client.call(KV, "put", { key, ignoreValue: true }), invalid("key not found")],
    [() => client.call(KV, "put", { key, lease: 7n }), { code: 5, details: "etcdserver: requested lease not found" }],
    [() => client.call(KV, "range", { key, sortTarget: 9 as 0 }), invalid("invalid sort option")],
    [() => client.call(KV, "range", { sortTarget: 9 as 0 }), invalid("key is not provided")],
    [() => client.call(KV, "range", { key, sortOrder: 3 as 0 }), invalid("invalid sort option")],
    [() => client.call(KV, "range", { key, revision: 99n }), future()],
    [() => client.call(KV, "compact", { revision: -1n }), compacted()],
    [() => client.call(KV, "compact", { revision: 99n }), future()],
    [() => client.call(KV, "txn", { success: [{}] }), invalid("key not found")],
    [() => client.call(KV, "txn", { compare: [{}] }), invalid("key is not provided")],
    [() => client.call(KV, "txn", { compare: [{}], success: [{}] }), invalid("key is not provided")],
    [() => client.call(KV, "txn", { success: [emptyPut, {}] }), invalid("key is not provided")],
    [() => client.call(KV, "txn", { success: [nested({ success: [{}] }), emptyPut] }), invalid("key not found")],
    [() => client.call(KV, "txn", { compare: [{ key, result: 9 as 0 }] }), invalid("invalid compare result")],
    [() => client.call(KV, "txn", { compare: [{ key, target: 9 as 0 }] }), invalid("invalid compare target")],
  ];
  for (const [call, wanted] of failures) assert.deepEqual(await failureOf(call()), wanted);
  await client.call(KV, "put", { key });
});

test("compacting at revision 0 leaves the store hash unchanged, and fails after a real compaction", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { store } = wholeReplica(served.member).watchable;
  const hash = store.hash();
  assert.equal((await client.call(KV, "compact", {})).header?.revision, 1n);
  assert.equal(store.hash(), hash);
  await client.call(KV, "compact", { revision: 1n });
  assert.deepEqual(await failureOf(client.call(KV, "compact", {})), compacted());
});

test("Proclaim can't create the empty key, which no request could read or delete", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const failure = await failureOf(client.call(Election, "proclaim", { leader: {} }));
  assert.deepEqual(failure, { code: 2, details: "etcdserver: key is not provided" });
});

function future(): object {
  return { code: 11, details: "etcdserver: mvcc: required revision is a future revision" };
}

function compacted(): object {
  return { code: 11, details: "etcdserver: mvcc: required revision has been compacted" };
}

test("Txn evaluates compares, returns nested responses, and rejects duplicate keys and too many operations", async () => {
  await using served = await serveMember({ limits: { txnOperationsMax: 4 } });
  using client = new TestClient(served.address);
  const put = (key: string) => ({ request: { case: "requestPut" as const, value: { key: bytes(key) } } });
  const range = (key: string) => ({ request: { case: "requestRange" as const, value: { key: bytes(key) } } });
  const missing = { key: bytes("a"), result: 0, target: 2, targetUnion: { case: "modRevision", value: 0n } } as const;
  const nested = {
    request: { case: "requestTxn" as const, value: { compare: [missing], success: [put("b"), range("b")] } },
  };
  const answer = await client.call(KV, "txn", { compare: [missing], success: [put("a"), nested] });
  assert.deepEqual([answer.succeeded, answer.header?.revision, answer.responses.length], [true, 2n, 2]);
  const [first, second] = answer.responses.map(({ response }) => response);
  assert.ok(first?.case === "responsePut" && first.value.header?.revision === 2n);
  assert.ok(second?.case === "responseTxn" && second.value.succeeded && second.value.header?.revision === 0n);
  const inner = second.value.responses[1]?.response;
  assert.ok(inner?.case === "responseRange" && text(inner.value.kvs[0]?.key) === "b");

  assert.deepEqual(await failureOf(client.call(KV, "txn", { success: [put("a"), put("a")] })), {
    code: 3,
    details: "etcdserver: duplicate key given in txn request",
  });
  const many = ["a", "b", "c", "d", "e"].map(put);
  assert.deepEqual(await failureOf(client.call(KV, "txn", { failure: many })), {
    code: 3,
    details: "etcdserver: too many operations in txn request",
  });
});

test("an oversized put fails with etcd's request size error or gRPC's message size error", async () => {
  await using served = await serveMember({ limits: { requestBytesMax: 100_000 } });
  using client = new TestClient(served.address);
  const put = (length: number) => client.call(KV, "put", { key: bytes("k"), value: new Uint8Array(length) });
  await put(99_900);
  assert.deepEqual(await failureOf(put(100_000)), { code: 3, details: "etcdserver: request is too large" });
  const { code, details } = await failureOf(put(700_000));
  assert.equal(code, 8);
  assert.match(details, /^grpc: received message larger than max \(7000\d\d vs\. 624288\)$/);
});

test("RangeStream waits for the replacement store while a snapshot is being installed", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { watchable } = wholeReplica(served.member);
  const next = new Store(new MemoryEngine());
  next.apply({ type: "put", request: { key: bytes("a"), value: bytes("") } });
  watchable.store.replaced();
  const first = client.stream(KV, "rangeStream");
  first.send({ key: bytes("a"), serializable: true });
  first.end();
  await client.call(Maintenance, "status", {}); // ensures that the stream's request has arrived
  watchable.replaceStore(next);
  assert.equal((await first.next()).rangeResponse?.count, 1n);
});

test("RangeStream returns the keys in chunks, with the header and count in the last chunk", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const value = new Uint8Array(400_000);
  for (const key of ["a", "b", "c", "d", "e"]) await client.call(KV, "put", { key: bytes(key), value });
  const stream = client.stream(KV, "rangeStream");
  stream.send({ key: bytes("a"), rangeEnd: bytes("z"), limit: 4n });
  stream.end();
  const got: string[] = [];
  for (;;) {
    const { rangeResponse: chunk } = await stream.next();
    got.push((chunk?.kvs ?? []).map(({ key }) => text(key)).join(""));
    if (chunk?.header === undefined) continue;
    assert.deepEqual([chunk.count, chunk.more, chunk.header.revision], [5n, true, 6n]);
    break;
  }
  assert.ok(got.length > 1);
  assert.equal(got.join(""), "abcd");
  assert.equal((await stream.ended()).code, 0);
  const sorted = client.stream(KV, "rangeStream");
  sorted.send({ key: bytes("a"), sortOrder: 2 });
  sorted.end();
  assert.equal((await sorted.ended()).code, 12);
});

test("an expired deadline, an unknown method and a malformed message each get the right gRPC status", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  served.member.linearize = () => new Promise(() => undefined);
  const late = client.call(KV, "range", { key: bytes("k") }, { deadlineMs: 50 });
  assert.equal((await failureOf(late)).code, 4);
  assert.equal((await failureOf(client.raw("/etcdserverpb.KV/Nothing", bytes("")))).code, 12);
  assert.equal((await failureOf(client.raw("/etcdserverpb.KV/Put", bytes("\x0a\xff")))).code, 13);
});

test("a learner serves only serializable reads", async () => {
  await using served = await serveLearner();
  using client = new TestClient(served.address);
  const refused = { code: 14, details: "etcdserver: rpc not supported for learner" };
  assert.deepEqual(await failureOf(client.call(KV, "put", { key: bytes("k") })), refused);
  assert.deepEqual(await failureOf(client.call(KV, "range", { key: bytes("k") })), refused);
  await client.call(KV, "range", { key: bytes("k"), serializable: true });
});

test("without a leader, a serializable read is rejected only if it has the hasleader header", async () => {
  await using served = await serveFollower();
  using client = new TestClient(served.address);
  await served.hosted.isolate();
  const metadata = { hasleader: "true" };
  const wanted = client.call(KV, "range", { key: bytes("k"), serializable: true }, { metadata });
  assert.deepEqual(await failureOf(wanted), { code: 14, details: "etcdserver: no leader" });
  await client.call(KV, "range", { key: bytes("k"), serializable: true });
});

test("a transaction that only compares is linearizable", async (t) => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  const { member } = served;
  // The member applies an earlier write only while it catches up with the leader.
  t.mock.method(member, "linearize", () =>
    member.execute({ type: "put", request: { key: bytes("k"), value: bytes("") } }),
  );
  const compare = [{ key: bytes("k"), targetUnion: { case: "version", value: 1n } } as const];
  assert.equal((await client.call(KV, "txn", { compare })).succeeded, true);
});

test("the error for an oversized Txn response states that the transaction was applied", async () => {
  await using served = await serveMember();
  using client = new TestClient(served.address);
  await client.call(KV, "put", { key: bytes("large"), value: new Uint8Array(1_400_000) });
  const range = { request: { case: "requestRange", value: { key: bytes("large") } } } as const;
  const put = { request: { case: "requestPut", value: { key: bytes("k"), value: bytes("v") } } } as const;
  const success = [...Array.from({ length: 100 }, () => range), put];
  assert.deepEqual(await failureOf(client.call(KV, "txn", { success })), {
    code: 8,
    details: "the request was carried out, but the response is too large",
  });
  assert.equal((await client.call(KV, "range", { key: bytes("k") })).count, 1n);
});
