// Tests that large responses encode to the correct etcd messages, however they are split into chunks.

import assert from "node:assert/strict";
import test from "node:test";
import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { encodeIds } from "../headers.ts";
import "../../../../../test/support/seeded-properties.ts";
import { header, keyValue, number } from "../../../../../test/db/api/arbitraries.ts";
import { runAllSteps } from "../../../../base/index.ts";
import {
  DeleteRangeResponseSchema,
  RangeResponseSchema,
  type ResponseOpSchema,
  TxnResponseSchema,
} from "../../../../protocol/etcd/proto/index.ts";
import {
  isRefused,
  MemoryEngine,
  type ResponseOp,
  Store,
  type StoredKeyValue,
  type StoreTxnResult,
} from "../../../mvcc/index.ts";
import { jsonChunks } from "../../gateway/json-chunks.ts";
import { toJsonText } from "../../gateway/json-text.ts";
import { Encoded } from "../../service.ts";
import { type HeaderNumbers, headerMessage } from "../headers.ts";
import { encodeDeletion, encodeTxn, readRange } from "./kv-chunks.ts";
import { keyValueMessage } from "./kv-messages.ts";

const IDS = { clusterId: 1n, memberId: 2n };

/** Mostly short lists, sometimes one that takes several chunks. */
const records = fc
  .tuple(fc.array(keyValue, { maxLength: 3 }), fc.constantFrom(1, 1, 1, 1, 400))
  .map(([kvs, times]): StoredKeyValue[] => Array.from({ length: times }, () => kvs).flat());

function assertEncodes<Schema extends DescMessage>(
  schema: Schema,
  encoded: Encoded,
  message: MessageInitShape<Schema>,
): void {
  const expected = toBinary(schema, create(schema, message));
  assert.ok(Buffer.concat([...encoded.chunks]).equals(expected), "the bytes match the protobuf library's");
  assert.equal(encoded.length, expected.length);
  assert.equal(Buffer.concat([...jsonChunks(schema, encoded.chunks)]).toString(), toJsonText(schema, message));
}

const { txn } = fc.letrec<{ op: ResponseOp; txn: StoreTxnResult }>((tie) => ({
  op: fc.oneof(
    { maxDepth: 3 },
    fc
      .record({ revision: number }, { requiredKeys: ["revision"] })
      .map((response): ResponseOp => ({ type: "put", response })),
    fc.record({ revision: number, prevKv: keyValue }).map((response): ResponseOp => ({ type: "put", response })),
    fc
      .record({ revision: number, deleted: number, prevKvs: records })
      .map((response): ResponseOp => ({ type: "delete-range", response })),
    fc
      .record({ revision: number, kvs: records, more: fc.boolean(), count: number })
      .map((response): ResponseOp => ({ type: "range", response })),
    tie("txn").map((response): ResponseOp => ({ type: "txn", response: { ...response, revision: 0 } })),
  ),
  txn: fc.record({ revision: number, succeeded: fc.boolean(), responses: fc.array(tie("op"), { maxLength: 4 }) }),
}));

type Of<Schema extends DescMessage> = MessageInitShape<Schema>;

function txnMessage({ succeeded, responses }: StoreTxnResult, numbers: HeaderNumbers): Of<typeof TxnResponseSchema> {
  return { header: headerMessage(numbers), succeeded, responses: responses.map(opMessage) };
}

function opMessage({ type, response }: ResponseOp): Of<typeof ResponseOpSchema> {
  const numbers = {
    clusterId: 0n,
    memberId: 0n,
    idFields: new Uint8Array(0),
    raftTerm: 0,
    revision: response.revision,
  };
  const own = { header: headerMessage(numbers) };
  if (type === "txn") return { response: { case: "responseTxn", value: txnMessage(response, numbers) } };
  if (type === "put") {
    const prevKv = response.prevKv && { prevKv: keyValueMessage(response.prevKv) };
    return { response: { case: "responsePut", value: { ...own, ...prevKv } } };
  }
  if (type === "range") {
    const { kvs, more, count } = response;
    const value = { ...own, kvs: kvs.map(keyValueMessage), more, count: BigInt(count) };
    return { response: { case: "responseRange", value } };
  }
  const value = { ...own, deleted: BigInt(response.deleted), prevKvs: response.prevKvs.map(keyValueMessage) };
  return { response: { case: "responseDeleteRange", value } };
}

test("chunked DeleteRange and Txn responses match the reference encoding in protobuf and JSON", async () => {
  await fc.assert(
    fc.property(header, number, records, (numbers, deleted, prevKvs) => {
      assertEncodes(
        DeleteRangeResponseSchema,
        runAllSteps(encodeDeletion({ revision: 1, deleted, prevKvs: [...prevKvs] }, numbers)),
        {
          header: headerMessage(numbers),
          deleted: BigInt(deleted),
          prevKvs: prevKvs.map(keyValueMessage),
        },
      );
    }),
  );
  await fc.assert(
    fc.property(header, txn, (numbers, result) => {
      assertEncodes(
        TxnResponseSchema,
        runAllSteps(encodeTxn(structuredClone(result), numbers)),
        txnMessage(result, numbers),
      );
    }),
  );
});

/** Counts the records that are read from it. */
class CountingEngine extends MemoryEngine {
  reads = 0;

  override get(...of: Parameters<MemoryEngine["get"]>): ReturnType<MemoryEngine["get"]> {
    this.reads++;
    return super.get(...of);
  }
}

test("a large range is read and encoded in steps of at most 500 records", () => {
  const engine = new CountingEngine();
  const store = new Store(engine);
  const count = 20_000;
  for (let at = 0; at < count; at++) {
    const request = { key: Buffer.from(`k${String(at).padStart(6, "0")}`), value: Buffer.alloc(50, at) };
    store.apply({ type: "put", request });
  }
  store.commit(1);
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  const whole = store.range(everything);
  assert.ok(!isRefused(whole));
  const numbers = { ...IDS, idFields: encodeIds(IDS), revision: whole.revision, raftTerm: 3 };
  engine.reads = 0;
  const steps = readRange(store, everything, () => numbers);
  let [longest, before] = [0, 0];
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) {
    longest = Math.max(longest, engine.reads - before);
    before = engine.reads;
    store.apply({ type: "put", request: { key: Buffer.from(`k${before}`), value: Buffer.from("meanwhile") } });
  }
  assert.ok(longest <= 500, `${longest} records in one step`);
  assert.ok(step.value instanceof Encoded);
  const kvs = whole.kvs.map(keyValueMessage);
  assertEncodes(RangeResponseSchema, step.value, { header: headerMessage(numbers), kvs, count: BigInt(count) });
});

for (const options of [{}, { keysOnly: true }, { sortOrder: "descend", limit: 5500 }] as const) {
  test(`the length of a large range comes from the index, even after a restart: ${JSON.stringify(options)}`, () => {
    const engine = new CountingEngine();
    const written = new Store(engine);
    const [count, overwritten, lease] = [6000, 60, 2n ** 40n];
    const put = (at: number): void => {
      const request = { key: Buffer.from(`k${at}`.padEnd(2000)), value: Buffer.alloc(at % 200) };
      written.apply({ type: "put", request: at % 3 === 0 ? { ...request, lease } : request });
    };
    written.apply({ type: "lease-grant", id: lease, ttlSeconds: 60 });
    for (let at = 0; at < count; at++) put(at);
    const request = { key: Buffer.of(0), rangeEnd: Buffer.of(0), revision: written.revision, ...options };
    for (let at = 0; at < count; at += count / overwritten) put(at);
    written.commit(1);
    for (const store of [written, new Store(engine)]) {
      const numbers = { ...IDS, idFields: encodeIds(IDS), revision: store.revision, raftTerm: 3 };
      engine.reads = 0;
      const answer = runAllSteps(readRange(store, request, () => numbers));
      assert.ok(answer instanceof Encoded);
      assert.ok(engine.reads < count / 2, `${engine.reads} records were read for the length`);
      const whole = store.range(request);
      assert.ok(!isRefused(whole));
      const message = { header: headerMessage(numbers), kvs: whole.kvs.map(keyValueMessage), more: whole.more };
      const expected = toBinary(RangeResponseSchema, create(RangeResponseSchema, { ...message, count: BigInt(count) }));
      assert.ok(Buffer.concat([...answer.chunks]).equals(expected));
      assert.equal(answer.length, expected.length);
    }
  });
}

test("a very large range is encoded lazily at one revision, despite deletions and compaction", () => {
  const store = new Store(new MemoryEngine());
  const count = 2000;
  const key = (at: number): Buffer => Buffer.from(`k${String(at).padStart(4, "0")}`);
  for (let at = 0; at < count; at++)
    store.apply({ type: "put", request: { key: key(at), value: Buffer.alloc(5000, at) } });
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  const before = store.range(everything);
  assert.ok(!isRefused(before));
  const numbers = { ...IDS, idFields: encodeIds(IDS), revision: before.revision, raftTerm: 3 };
  const answer = runAllSteps(readRange(store, everything, () => numbers));
  assert.ok(answer instanceof Encoded);
  for (let at = 0; at < count; at++) store.apply({ type: "delete-range", request: { key: key(at) } });
  store.apply({ type: "compact", revision: store.revision });
  assert.equal(store.continueCompaction(10 * count), false, "compaction leaves the records until they are sent");
  const chunks: Uint8Array[] = [];
  for (const chunk of answer.chunks) {
    assert.ok(chunk.length < 200_000);
    chunks.push(chunk);
  }
  const kvs = before.kvs.map(keyValueMessage);
  const message = { header: headerMessage(numbers), kvs, count: BigInt(count) };
  const expected = toBinary(RangeResponseSchema, create(RangeResponseSchema, message));
  assert.ok(Buffer.concat(chunks).equals(expected));
  assert.equal(answer.length, expected.length);
  answer.release();
  assert.equal(store.continueCompaction(10 * count), true);
});
