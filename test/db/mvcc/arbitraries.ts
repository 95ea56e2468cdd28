// fast-check generators for store requests. They use only a few keys, so that requests often interact.
import * as fc from "fast-check";
import {
  type Command,
  type Compare,
  checkTxn,
  type RangeRequest,
  type RequestOp,
  type StoreThresholds,
  type TxnRequest,
} from "../../../src/db/mvcc/index.ts";
import { SMALL_THRESHOLDS } from "../../../src/lab/simulator/database/thresholds.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
export const KEYS = ["a", "a\0", "aa", "ab", "b", "b\xff", "c", "\xff", "long".repeat(30)].map(bytes);
const ENDS = [...KEYS, "\0", "", "ac", "d"].map((end) => (typeof end === "string" ? bytes(end) : end));

const key = fc.constantFrom(...KEYS);
const rangeEnd = fc.constantFrom(...ENDS);
const lease = fc.oneof(
  { weight: 6, arbitrary: fc.constant(0n) },
  { weight: 1, arbitrary: fc.constantFrom(1n, 2n, 3n, 0x7fffffffffffffffn) },
);
const rarely = fc.integer({ min: 0, max: 7 }).map((number) => number === 7);
const revision = fc.integer({ min: -1, max: 40 });
const value = fc.constantFrom("", "1", "2", "10", "\0\xff").map(bytes);
const bound = fc.oneof({ weight: 3, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: revision });
/** Common `fc.record` options for requests. Fields that are not in `requiredKeys` may be omitted. */
const optional = { noNullPrototype: true } as const;

export const rangeRequest: fc.Arbitrary<RangeRequest> = fc.record(
  {
    key,
    rangeEnd,
    limit: fc.integer({ min: -1, max: 4 }),
    revision: fc.oneof({ weight: 2, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: revision }),
    sortOrder: fc.constantFrom("none" as const, "ascend" as const, "descend" as const),
    sortTarget: fc.constantFrom(
      "key" as const,
      "version" as const,
      "create" as const,
      "mod" as const,
      "value" as const,
    ),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    minModRevision: bound,
    maxModRevision: bound,
    minCreateRevision: bound,
    maxCreateRevision: bound,
  },
  { ...optional, requiredKeys: ["key"] },
);

const putRequest = fc
  .record(
    {
      key,
      value,
      lease,
      prevKv: fc.boolean(),
      ignoreValue: rarely,
      ignoreLease: rarely,
    },
    { ...optional, requiredKeys: ["key", "value"] },
  )
  .map((put) => ({
    ...put,
    value: put.ignoreValue === true ? bytes("") : put.value,
    ...(put.ignoreLease === true && { lease: 0n }),
  }));

const deleteRequest = fc.record({ key, rangeEnd, prevKv: fc.boolean() }, { ...optional, requiredKeys: ["key"] });

const result = fc.constantFrom("equal" as const, "not-equal" as const, "greater" as const, "less" as const);
const compare: fc.Arbitrary<Compare> = fc.oneof(
  ...(["version", "create", "mod"] as const).map((target) =>
    fc.record(
      { key, rangeEnd, result, target: fc.constant(target), operand: fc.integer({ min: 0, max: 20 }) },
      { ...optional, requiredKeys: ["key", "result", "target", "operand"] },
    ),
  ),
  fc.record({ key, result, target: fc.constant("value" as const), operand: value }),
  fc.record({ key, rangeEnd, result, target: fc.constant("lease" as const), operand: lease }),
);

const { txn } = fc.letrec<{ txn: TxnRequest; op: TxnRequest["success"][number] }>((tie) => ({
  op: fc.oneof(
    { maxDepth: 3, withCrossShrink: true },
    fc.record({ type: fc.constant("put" as const), request: putRequest }),
    fc.record({ type: fc.constant("range" as const), request: rangeRequest }),
    fc.record({ type: fc.constant("delete-range" as const), request: deleteRequest }),
    fc.record({ type: fc.constant("txn" as const), request: tie("txn") }),
  ),
  txn: fc.record({
    compare: fc.array(compare, { maxLength: 2 }),
    success: fc.array(tie("op"), { maxLength: 3 }),
    failure: fc.array(tie("op"), { maxLength: 3 }),
  }),
}));

const CROWDED = bytes("b");
const crowdedPut = fc
  .constantFrom({}, {}, { ignoreValue: true }, { ignoreLease: true })
  .map((keeping): RequestOp => ({ type: "put", request: { key: CROWDED, value: bytes(""), ...keeping } }));
const crowdedDeletion = fc
  .constantFrom("\0", "\0", "", "c")
  .map((end): RequestOp => ({ type: "delete-range", request: { key: CROWDED, rangeEnd: bytes(end) } }));

/** Generates either a single write or a nested transaction with such writes in its branches. */
function nested(write: fc.Arbitrary<RequestOp>, depth: number): fc.Arbitrary<RequestOp> {
  if (depth === 0) return write;
  const branch = fc.option(nested(write, depth - 1)).map((op) => (op === null ? [] : [op]));
  const request = fc.record({ compare: fc.tuple(compare), success: branch, failure: branch });
  return fc.oneof(write, fc.record({ type: fc.constant("txn" as const), request }));
}

/** A transaction whose puts and deletions all affect one key, which is rare if keys are chosen independently. */
export const overlappingTxn: fc.Arbitrary<TxnRequest> = fc
  .array(fc.oneof(nested(crowdedPut, 2), nested(crowdedDeletion, 1)), { minLength: 2, maxLength: 3 })
  .map((success) => ({ compare: [], success, failure: [] }));

/** A transaction that passes request validation. */
export const txnRequest = fc.oneof(txn, overlappingTxn).filter((request) => checkTxn(request) === undefined);

const leaseId = fc.constantFrom(1n, 2n, 3n, 0x7fffffffffffffffn);

/** A transaction whose puts grant leases, possibly with the same lease ID. */
const grantingTxn: fc.Arbitrary<Command> = fc
  .array(fc.tuple(leaseId, fc.constantFrom({ grantSeconds: 2 }, { ttlSeconds: 1, replacesLease: true })), {
    minLength: 1,
    maxLength: 2,
  })
  .map((grants) => {
    const success = grants.map(([lease, grant], at): RequestOp => {
      return { type: "put", request: { key: bytes("ab".charAt(at)), value: bytes(""), lease, ...grant } };
    });
    return { type: "txn", request: { compare: [], success, failure: [] }, timeMs: 1000 };
  });

export const command: fc.Arbitrary<Command> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ type: fc.constant("put" as const), request: putRequest }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("delete-range" as const), request: deleteRequest }) },
  {
    weight: 3,
    arbitrary: fc.record(
      { type: fc.constant("txn" as const), request: txnRequest, visitsMax: fc.constant(10_000) },
      { requiredKeys: ["type", "request"] },
    ),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant("put" as const),
      request: fc.record({ key, value, lease: leaseId, ttlSeconds: fc.constantFrom(1, 2) }),
      timeMs: fc.constantFrom(0, 1000),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant("lease-expire" as const),
      timeMs: fc.constantFrom(1000, 2000, 2001),
      countMax: fc.nat(3),
      orphans: fc.array(leaseId, { maxLength: 2 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant("increment" as const),
      request: fc.record(
        {
          key,
          delta: fc.constantFrom(1, -1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER),
          expiry: fc.record({ lease: leaseId, ttlSeconds: fc.constantFrom(1, 2) }, { noNullPrototype: true }),
        },
        { requiredKeys: ["key", "delta"], noNullPrototype: true },
      ),
      timeMs: fc.constantFrom(0, 1500),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("compact" as const), revision }) },
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constant("lease-grant" as const), id: leaseId, ttlSeconds: fc.nat(100) }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("lease-revoke" as const), id: leaseId }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant("lease-revoke" as const),
      id: leaseId,
      barMs: fc.constantFrom(0, 1000),
      timeMs: fc.constantFrom(0, 1000, 1001),
    }),
  },
  { weight: 2, arbitrary: grantingTxn },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant("lease-checkpoint" as const),
      checkpoints: fc.array(fc.record({ id: leaseId, remainingSeconds: fc.nat(50) }), { maxLength: 2 }),
    }),
  },
);

/** Small values for a subset of the store's thresholds. */
export const smallThresholds: fc.Arbitrary<Partial<StoreThresholds>> = fc.record(
  Object.fromEntries(Object.entries(SMALL_THRESHOLDS).map(([name, values]) => [name, fc.constantFrom(...values)])),
  { requiredKeys: [] },
);

/** A range that covers most keys. */
const wideRange = { key: fc.constantFrom(...KEYS.slice(0, 3)), rangeEnd: fc.constantFrom(bytes("\0"), bytes("d")) };

/** A read of most keys, at the current revision and without filters. */
export const wideRangeRequest: fc.Arbitrary<RangeRequest> = fc.record(
  {
    ...wideRange,
    limit: fc.nat(8),
    sortOrder: fc.constantFrom("none" as const, "ascend" as const, "descend" as const),
    sortTarget: fc.constantFrom("key" as const, "key" as const, "mod" as const, "value" as const),
  },
  { ...optional, requiredKeys: ["key", "rangeEnd"] },
);

/** A comparison of most keys, which often fails for only one of them. */
const wideCompare: fc.Arbitrary<Compare> = fc.oneof(
  fc.record({ ...wideRange, result: fc.constant("not-equal"), target: fc.constant("value"), operand: value }),
  fc.record({ ...wideRange, result: fc.constant("not-equal"), target: fc.constant("version"), operand: fc.nat(4) }),
);

const manyPuts = fc
  .uniqueArray(fc.record({ key, value }), { minLength: 3, selector: (request) => request.key })
  .map((requests) => requests.map((request): RequestOp => ({ type: "put", request })));

const wideRead = wideRangeRequest.map((request): RequestOp[] => [{ type: "range", request }]);

/** A command that changes, compares or deletes most keys. */
export const wideCommand: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      type: fc.constant("txn" as const),
      request: fc.record({ compare: fc.array(wideCompare, { maxLength: 1 }), success: manyPuts, failure: wideRead }),
    }),
  },
  fc.record({ type: fc.constant("delete-range" as const), request: fc.record({ ...wideRange, prevKv: fc.boolean() }) }),
);
