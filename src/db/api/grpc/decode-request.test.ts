import assert from "node:assert/strict";
import test from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import "../../../../test/support/seeded-properties.ts";
import {
  CompareSchema,
  MemberAddRequestSchema,
  RangeRequestSchema,
  type TxnRequest,
  TxnRequestSchema,
  WatchCreateRequestSchema,
} from "../../../protocol/etcd/proto/index.ts";
import { decodeRequest } from "./decode-request.ts";

const KEY = [0x0a, 3, 0x66, 0x6f, 0x6f];
const range = (...bytes: number[]) => decodeRequest(RangeRequestSchema, Uint8Array.from(bytes));

/** Malformed requests, each with the error text that etcd 3.4.23 returned for it. */
const REFUSED: readonly (readonly [what: string, bytes: readonly number[], text: string])[] = [
  ["a key encoded as a varint", [0x08, 5], "proto: wrong wireType = 0 for field Key"],
  ["a key encoded as fixed64", [0x09, 0, 0, 0, 0, 0, 0, 0, 0], "proto: wrong wireType = 1 for field Key"],
  ["a limit encoded as bytes", [...KEY, 0x1a, 1, 1], "proto: wrong wireType = 2 for field Limit"],
  ["a limit encoded as fixed32", [...KEY, 0x1d, 0, 0, 0, 0], "proto: wrong wireType = 5 for field Limit"],
  ["a limit encoded as a group", [...KEY, 0x1b, 0x1c], "proto: wrong wireType = 3 for field Limit"],
  ["a revision filter encoded as bytes", [...KEY, 0x52, 0], "proto: wrong wireType = 2 for field MinModRevision"],
  ["an unmatched end-group tag", [...KEY, 0x9c, 6], "proto: RangeRequest: wiretype end group for non-group"],
  ["field number 0", [...KEY, 0, 0], "proto: RangeRequest: illegal tag 0 (wire type 0)"],
  ["an unknown wire type", [...KEY, 0x9e, 6], "proto: illegal wireType 6"],
  ["a truncated varint", [...KEY, 0x18, 0x80], "unexpected EOF"],
  ["a truncated bytes field", [0x0a, 9, 1, 2], "unexpected EOF"],
  ["an unterminated group", [...KEY, 0x9b, 6], "unexpected EOF"],
  ["a varint of eleven bytes", [...KEY, 0x18, ...new Array<number>(10).fill(255), 1], "proto: integer overflow"],
  [
    "a length of 2^63",
    [0x0a, ...new Array<number>(9).fill(128), 1],
    "proto: negative length found during unmarshaling",
  ],
];

for (const [what, bytes, text] of REFUSED) {
  test(`decodeRequest rejects ${what}`, () => assert.throws(() => range(...bytes), { message: text }));
}

test("decodeRequest skips and discards unknown fields of every wire type", () => {
  const unknown = [
    0x98, 6, 7, 0x99, 6, 0, 0, 0, 0, 0, 0, 0, 0, 0x9a, 6, 1, 9, 0x9d, 6, 0, 0, 0, 0, 0x9b, 6, 8, 1, 0x9c, 6,
  ];
  const message = range(...KEY, ...unknown);
  assert.equal(Buffer.from(message.key).toString(), "foo");
  assert.equal(message.$unknown, undefined);
});

test("decodeRequest rejects a nested message that extends past the end of its parent", () => {
  const bytes = Uint8Array.from([0x12, 2, 0x12, 10, 0x1a, 8, 0x0a, 6, 1, 2, 3, 4, 5, 6]);
  assert.throws(() => decodeRequest(TxnRequestSchema, bytes), { message: "unexpected EOF" });
});

test("decodeRequest accepts both packed and unpacked repeated fields", () => {
  const packed = decodeRequest(WatchCreateRequestSchema, Uint8Array.from([0x2a, 2, 0, 1]));
  const single = decodeRequest(WatchCreateRequestSchema, Uint8Array.from([0x28, 0, 0x28, 1]));
  assert.deepEqual(
    [packed.filters, single.filters],
    [
      [0, 1],
      [0, 1],
    ],
  );
});

function nested(depth: number): TxnRequest {
  let txn = create(TxnRequestSchema, {});
  for (let at = 0; at < depth; at++) {
    txn = create(TxnRequestSchema, { success: [{ request: { case: "requestTxn", value: txn } }] });
  }
  return txn;
}

test("decodeRequest accepts transactions nested 200 levels deep, beyond etcd's limit", () => {
  let txn: TxnRequest | undefined = decodeRequest(TxnRequestSchema, toBinary(TxnRequestSchema, nested(200)));
  let depth = -1;
  for (; txn !== undefined; depth++) {
    const request: TxnRequest["success"][number]["request"] | undefined = txn.success[0]?.request;
    txn = request?.case === "requestTxn" ? request.value : undefined;
  }
  assert.equal(depth, 200);
});

test("decodeRequest rejects excessive nesting instead of overflowing the stack", () => {
  let bytes: Buffer = Buffer.alloc(0);
  for (let at = 0; at < 2000; at++) {
    const { length } = bytes;
    const tag = at % 2 === 0 ? 0x22 : 0x12;
    bytes = Buffer.concat([
      Buffer.from([tag, 0x80 | (length & 127), 0x80 | ((length >> 7) & 127), length >> 14]),
      bytes,
    ]);
  }
  assert.throws(() => decodeRequest(TxnRequestSchema, bytes), { message: /nested too deeply$/ });
  const groups = new Uint8Array(1_000_000).fill(0x9b).map((byte, at) => (at % 2 === 0 ? byte : 6));
  assert.throws(() => decodeRequest(TxnRequestSchema, groups), { message: "proto: groups nested too deeply" });
});

test("decodeRequest decodes valid messages exactly like the protobuf library", async () => {
  const bytes = fc.uint8Array({ maxLength: 20 });
  const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
  const compare = fc.record({
    key: bytes,
    rangeEnd: bytes,
    result: fc.constantFrom(0, 1, 2, 3),
    modRevision: int64,
  });
  await fc.assert(
    fc.property(fc.array(compare), bytes, int64, (compares, key, limit) => {
      const written = toBinary(
        TxnRequestSchema,
        create(TxnRequestSchema, {
          compare: compares.map(({ modRevision, ...of }) =>
            create(CompareSchema, { ...of, targetUnion: { case: "modRevision", value: modRevision } }),
          ),
          success: [{ request: { case: "requestRange", value: { key, limit } } }, { request: { case: undefined } }],
        }),
      );
      assert.deepEqual(decodeRequest(TxnRequestSchema, written), fromBinary(TxnRequestSchema, written));
    }),
  );
  const add = toBinary(
    MemberAddRequestSchema,
    create(MemberAddRequestSchema, { peerURLs: ["a", "é"], isLearner: true }),
  );
  assert.deepEqual(decodeRequest(MemberAddRequestSchema, add), fromBinary(MemberAddRequestSchema, add));
});

test("decodeRequest returns a message or throws an Error for arbitrary bytes", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        decodeRequest(TxnRequestSchema, bytes);
      } catch (error) {
        assert.ok(error instanceof Error);
      }
    }),
    { numRuns: 2000 },
  );
});
