import assert from "node:assert/strict";
import test from "node:test";
import { create, type DescMessage, type MessageInitShape, toJson } from "@bufbuild/protobuf";
import {
  AlarmResponseSchema,
  LeaseGrantRequestSchema,
  MemberListResponseSchema,
  RangeRequestSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { fromJsonText, toJsonText } from "./json-text.ts";

test("a lease ID given as a JSON number keeps all 63 bits", () => {
  const { ID, TTL } = fromJsonText(LeaseGrantRequestSchema, '{"ID": 7587863049829291013, "TTL": 60}');
  assert.deepEqual([ID, TTL], [7587863049829291013n, 60n]);
  assert.equal(fromJsonText(LeaseGrantRequestSchema, '{"ID":-9223372036854775808}').ID, -(2n ** 63n));
  assert.throws(() => fromJsonText(LeaseGrantRequestSchema, '{"ID":9223372036854775808}'), {
    code: "invalid-argument",
  });
  assert.throws(() => fromJsonText(LeaseGrantRequestSchema, '{"ID":1.5}'), { code: "invalid-argument" });
});

test("fromJsonText does not treat digits inside a string as a number", () => {
  const { key } = fromJsonText(RangeRequestSchema, '{"key":"7587863049829291","limit":9007199254740993}');
  assert.deepEqual(Buffer.from(key).toString("base64"), "7587863049829291");
});

test("fromJsonText ignores unknown fields and rejects unknown enum names", () => {
  assert.equal(fromJsonText(RangeRequestSchema, '{"sort_order":"DESCEND","new":{"a":[1]}}').sortOrder, 2);
  assert.equal(fromJsonText(RangeRequestSchema, '{"sortOrder":2}').sortOrder, 2);
  const txn = '{"success":[{"request_range":{"key":"YQ==","new":1}}],"compare":[{"target":"MOD","new":null}]}';
  assert.equal(fromJsonText(TxnRequestSchema, txn).compare[0]?.target, 2);
  for (const name of ["descend", "2", "NOPE"])
    assert.throws(() => fromJsonText(RangeRequestSchema, `{"sort_order":"${name}"}`), { code: "invalid-argument" });
  const nested = '{"success":[{"request_range":{"key":"YQ==","sort_target":"SIZE"}}]}';
  assert.throws(() => fromJsonText(TxnRequestSchema, nested), { code: "invalid-argument" });
});

test("fromJsonText decodes empty input and null as an empty message, and rejects non-objects", () => {
  for (const text of ["", " \n", "null", "{}"]) assert.equal(fromJsonText(RangeRequestSchema, text).limit, 0n);
  for (const text of ["[]", '"x"', "5", "{", "true"])
    assert.throws(() => fromJsonText(RangeRequestSchema, text), { code: "invalid-argument" });
});

/** Asserts that toJsonText matches the protobuf library's toJson, which is slower but serves as the reference. */
function assertAsLibrary<Schema extends DescMessage>(schema: Schema, message: MessageInitShape<Schema>): void {
  const expected = toJson(schema, create(schema, message), { useProtoFieldName: true });
  assert.equal(toJsonText(schema, message), JSON.stringify(expected));
}

test("toJsonText produces the same JSON as the protobuf library", () => {
  const kv = { key: Buffer.from("k"), value: Buffer.from([0, 255, 254]), modRevision: 2n ** 60n, lease: -1n };
  const header = { clusterId: 2n ** 64n - 1n, raftTerm: 3n };
  assertAsLibrary(TxnResponseSchema, {
    succeeded: false,
    responses: [
      {
        response: {
          case: "responseRange",
          value: { header, kvs: [kv, { key: Buffer.alloc(0) }], count: 2n, more: true },
        },
      },
      { response: { case: "responsePut", value: {} } },
      { response: { case: undefined } },
    ],
  });
  assertAsLibrary(AlarmResponseSchema, { alarms: [{ memberID: 5n, alarm: 1 }, { alarm: 0 }] });
  assertAsLibrary(MemberListResponseSchema, { members: [{ ID: 1n, peerURLs: ["http://a", ""], name: 'quo"te' }] });
});

test("fromJsonText rejects a 5000-digit number without parsing it or quoting it in the error", () => {
  const digits = "9".repeat(5000);
  for (const number of [digits, `"${digits}"`])
    assert.throws(() => fromJsonText(RangeRequestSchema, `{"limit":${number}}`), {
      code: "invalid-argument",
      message: /limit from JSON: a number of 5000 characters is too long$/,
    });
});
