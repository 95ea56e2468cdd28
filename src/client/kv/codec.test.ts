// Checks the client's specialized KV codec against the protobuf library.
import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { RpcError } from "../../protocol/etcd/index.ts";
import {
  DeleteRangeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from "../../protocol/etcd/proto/index.ts";
import { decodeDeleteResponse, decodePutResponse, decodeRangeResponse, decodeTxnResponse } from "./decode.ts";
import { encodePutRequest, encodeRangeRequest, encodeTxnRequest } from "./encode.ts";
import { KeyValue, toHeader } from "./key-value.ts";
import { toPutRequest, toRangeRequest } from "./options.ts";
import { compare, op, toTxnRequest } from "./txn.ts";

/** Asserts that the protobuf library decodes `bytes` to the message described by `init`. */
function assertSame<S extends DescMessage>(schema: S, bytes: Uint8Array, init: MessageInitShape<S>): void {
  assert.deepEqual(
    fromBinary(schema, new Uint8Array(bytes)),
    fromBinary(schema, toBinary(schema, create(schema, init))),
  );
}

const long = "k".repeat(300);

test("the KV codec encodes requests like the protobuf library, with and without optional fields", () => {
  const puts = [
    toPutRequest("", "", {}),
    toPutRequest(long, "v", { lease: 2n ** 62n + 5n, prevKv: true, ignoreLease: true }),
  ];
  for (const put of puts) assertSame(PutRequestSchema, encodePutRequest(put), put);
  const ranges = [
    toRangeRequest("k", {}),
    toRangeRequest(long, { prefix: true, limit: 2 ** 40, revision: 7, sortBy: "value", order: "descend" }),
    toRangeRequest("", {
      fromKey: true,
      serializable: true,
      keysOnly: true,
      minModRevision: 1,
      maxCreateRevision: 300,
    }),
  ];
  for (const range of ranges) assertSame(RangeRequestSchema, encodeRangeRequest(range), range);
  const txn = toTxnRequest({
    when: [
      compare.version("a", "=", 0),
      compare.value("b", "!=", ""),
      compare.lease("c", ">", 2n ** 62n, { prefix: true }),
      compare.modRevision("d", "<", 5),
    ],
    do: [op.put(long, "v"), op.txn({ do: [op.get("k")], otherwise: [op.delete("k", { prevKv: true })] })],
    otherwise: [op.get("", { prefix: true })],
  });
  assertSame(TxnRequestSchema, encodeTxnRequest(txn), txn);
});

const header = { clusterId: 2n ** 64n - 1n, memberId: 2n ** 63n, revision: 2n ** 52n, raftTerm: 3n };
const kv = {
  key: Uint8Array.from(Buffer.from("k")),
  value: Uint8Array.from(Buffer.from(long)),
  createRevision: 5n,
  modRevision: 300n,
  version: 2n,
  lease: 2n ** 62n,
};

test("the KV codec decodes responses like the protobuf library", () => {
  const put = create(PutResponseSchema, { header, prevKv: kv });
  const kvs = [create(PutResponseSchema, { prevKv: kv }).prevKv, create(PutResponseSchema, { prevKv: {} }).prevKv];
  const expected = kvs.map((one) => one && new KeyValue(one));
  const expectedHeader = toHeader(put.header);
  for (let round = 0; round < 2; round++) {
    // The second round uses the cached cluster and member IDs.
    assert.deepEqual(decodePutResponse(toBinary(PutResponseSchema, put)), {
      header: expectedHeader,
      prevKv: expected[0],
    });
  }
  const range = create(RangeResponseSchema, { header, kvs: [kv, {}], more: true, count: 1000n });
  assert.deepEqual(decodeRangeResponse(toBinary(RangeResponseSchema, range)), {
    header: expectedHeader,
    kvs: expected,
    more: true,
    count: 1000,
  });
  const deletion = create(DeleteRangeResponseSchema, { header, deleted: 2n, prevKvs: [kv] });
  assert.deepEqual(decodeDeleteResponse(toBinary(DeleteRangeResponseSchema, deletion)).prevKvs, [expected[0]]);
  const txn = create(TxnResponseSchema, {
    header,
    succeeded: true,
    responses: [
      { response: { case: "responsePut", value: { header: { revision: 9n } } } },
      { response: { case: "responseRange", value: { kvs: [kv] } } },
      {
        response: {
          case: "responseTxn",
          value: { responses: [{ response: { case: "responseDeleteRange", value: {} } }] },
        },
      },
    ],
  });
  const read = decodeTxnResponse(toBinary(TxnResponseSchema, txn));
  assert.deepEqual([read.succeeded, read.responses.map(({ type }) => type)], [true, ["put", "get", "txn"]]);
  assert.equal(read.responses[0]?.header.revision, 9);
});

test("the KV codec reports a malformed response as an internal RpcError", () => {
  assert.throws(
    () => decodePutResponse(Buffer.from([10, 200])),
    (error) => error instanceof RpcError && error.code === "internal",
  );
});
