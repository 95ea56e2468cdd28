// The encoding of the datastore's requests. Flags say which optional fields follow.
import type { ByteReader, ByteWriter } from "../../../base/index.ts";
import type {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  IncrementRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortTarget,
  TxnRequest,
} from "../../mvcc/index.ts";

/** Maximum nesting of transactions. No request that passed check-request.ts exceeds it. */
const DEPTH_MAX = 1000;

/** The bits of a put's flags byte. DELETE and RANGE below do the same for their requests. */
const PUT = { lease: 1, prevKv: 2, ignoreValue: 4, ignoreLease: 8, ttl: 16, replacesLease: 32, grant: 64 } as const;

export function writePut(writer: ByteWriter, request: PutRequest): void {
  const { key, value, lease = 0n, ttlSeconds, grantSeconds, prevKv, ignoreValue, ignoreLease } = request;
  writer.uint8(
    (lease === 0n ? 0 : PUT.lease) |
      (prevKv === true ? PUT.prevKv : 0) |
      (ignoreValue === true ? PUT.ignoreValue : 0) |
      (ignoreLease === true ? PUT.ignoreLease : 0) |
      (ttlSeconds === undefined ? 0 : PUT.ttl) |
      (request.replacesLease === true ? PUT.replacesLease : 0) |
      (grantSeconds === undefined ? 0 : PUT.grant),
  );
  writer.bytes(key);
  writer.sharedBytes(value);
  if (lease !== 0n) writer.int64(lease);
  if (ttlSeconds !== undefined) writer.float64(ttlSeconds);
  if (grantSeconds !== undefined) writer.float64(grantSeconds);
}

export function readPut(reader: ByteReader): PutRequest {
  const flags = reader.uint8();
  const key = reader.bytes();
  const value = reader.bytes();
  if (flags === 0) return { key, value };
  const request = {
    key,
    value,
    lease: (flags & PUT.lease) === 0 ? 0n : reader.int64(),
    prevKv: (flags & PUT.prevKv) !== 0,
    ignoreValue: (flags & PUT.ignoreValue) !== 0,
    ignoreLease: (flags & PUT.ignoreLease) !== 0,
  };
  // `integer` reads a float64, and checks that it is a non-negative integer.
  if ((flags & PUT.ttl) !== 0) Object.assign(request, { ttlSeconds: reader.integer() });
  if ((flags & PUT.replacesLease) !== 0) Object.assign(request, { replacesLease: true });
  if ((flags & PUT.grant) !== 0) Object.assign(request, { grantSeconds: reader.integer() });
  return request;
}

export function writeIncrement(writer: ByteWriter, { key, delta, expiry }: IncrementRequest): void {
  writer.bytes(key);
  writer.float64(delta);
  writer.boolean(expiry !== undefined);
  if (expiry === undefined) return;
  writer.int64(expiry.lease);
  writer.float64(expiry.ttlSeconds);
}

export function readIncrement(reader: ByteReader): IncrementRequest {
  const request = { key: reader.bytes(), delta: reader.float64() };
  const hasExpiry = reader.boolean();
  if (!hasExpiry) return request;
  return { ...request, expiry: { lease: reader.int64(), ttlSeconds: reader.integer() } };
}

const DELETE = { rangeEnd: 1, prevKv: 2 } as const;

export function writeDeleteRange(writer: ByteWriter, { key, rangeEnd, prevKv }: DeleteRangeRequest): void {
  writer.uint8((rangeEnd === undefined ? 0 : DELETE.rangeEnd) | (prevKv === true ? DELETE.prevKv : 0));
  writer.bytes(key);
  if (rangeEnd !== undefined) writer.bytes(rangeEnd);
}

export function readDeleteRange(reader: ByteReader): DeleteRangeRequest {
  const flags = reader.uint8();
  const key = reader.bytes();
  const prevKv = (flags & DELETE.prevKv) !== 0;
  return (flags & DELETE.rangeEnd) === 0 ? { key, prevKv } : { key, rangeEnd: reader.bytes(), prevKv };
}

// Each enum in this file is encoded as a position in its list, so the order of the lists must not change.
const SORT_ORDERS = ["none", "ascend", "descend"] as const;
const SORT_TARGETS = ["key", "version", "create", "mod", "value"] as const satisfies readonly SortTarget[];
const RANGE = { rangeEnd: 1, keysOnly: 2, countOnly: 4, numbers: 8 } as const;
/** The numeric fields of a range, in encoding order. They are omitted if all of them are 0. */
const RANGE_NUMBERS = [
  "limit",
  "revision",
  "minModRevision",
  "maxModRevision",
  "minCreateRevision",
  "maxCreateRevision",
] as const;

/** Encodes a range request. A range reaches the log only as part of a transaction that writes. */
function writeRange(writer: ByteWriter, request: RangeRequest): void {
  const { key, rangeEnd, sortOrder = "none", sortTarget = "key", keysOnly, countOnly } = request;
  const hasNumbers = RANGE_NUMBERS.some((name) => (request[name] ?? 0) !== 0);
  writer.uint8(
    (rangeEnd === undefined ? 0 : RANGE.rangeEnd) |
      (keysOnly === true ? RANGE.keysOnly : 0) |
      (countOnly === true ? RANGE.countOnly : 0) |
      (hasNumbers ? RANGE.numbers : 0),
  );
  writer.uint8(SORT_ORDERS.indexOf(sortOrder));
  writer.uint8(SORT_TARGETS.indexOf(sortTarget));
  writer.bytes(key);
  if (rangeEnd !== undefined) writer.bytes(rangeEnd);
  if (hasNumbers) for (const name of RANGE_NUMBERS) writer.float64(request[name] ?? 0);
}

function readRange(reader: ByteReader): RangeRequest {
  const flags = reader.uint8();
  const sortOrder = reader.oneOf(SORT_ORDERS);
  const sortTarget = reader.oneOf(SORT_TARGETS);
  const key = reader.bytes();
  const rangeEnd = (flags & RANGE.rangeEnd) === 0 ? undefined : reader.bytes();
  const hasNumbers = (flags & RANGE.numbers) !== 0;
  const readNumber = () => (hasNumbers ? reader.float64() : 0);
  return {
    key,
    ...(rangeEnd !== undefined && { rangeEnd }),
    sortOrder,
    sortTarget,
    keysOnly: (flags & RANGE.keysOnly) !== 0,
    countOnly: (flags & RANGE.countOnly) !== 0,
    limit: readNumber(),
    revision: readNumber(),
    minModRevision: readNumber(),
    maxModRevision: readNumber(),
    minCreateRevision: readNumber(),
    maxCreateRevision: readNumber(),
  };
}

const RESULTS = ["equal", "greater", "less", "not-equal"] as const;
const TARGETS = ["version", "create", "mod", "value", "lease"] as const;

function writeCompare(writer: ByteWriter, compare: Compare): void {
  writer.uint8(TARGETS.indexOf(compare.target));
  writer.uint8(RESULTS.indexOf(compare.result));
  writer.boolean(compare.rangeEnd !== undefined);
  writer.bytes(compare.key);
  if (compare.rangeEnd !== undefined) writer.bytes(compare.rangeEnd);
  if (compare.target === "value") writer.bytes(compare.operand);
  else if (compare.target === "lease") writer.int64(compare.operand);
  else writer.float64(compare.operand);
}

function readCompare(reader: ByteReader): Compare {
  const target = reader.oneOf(TARGETS);
  const result = reader.oneOf(RESULTS);
  const hasRangeEnd = reader.boolean();
  const key = reader.bytes();
  const rangeEnd = hasRangeEnd ? { rangeEnd: reader.bytes() } : {};
  return { key, ...rangeEnd, result, ...readTarget(reader, target) };
}

function readTarget(reader: ByteReader, target: CompareTarget["target"]): CompareTarget {
  if (target === "value") return { target, operand: reader.bytes() };
  if (target === "lease") return { target, operand: reader.int64() };
  return { target, operand: reader.float64() };
}

export function writeTxn(writer: ByteWriter, { compare, success, failure }: TxnRequest): void {
  writer.count(compare.length);
  for (const each of compare) writeCompare(writer, each);
  writer.count(success.length);
  for (const op of success) writeOperation(writer, op);
  writer.count(failure.length);
  for (const op of failure) writeOperation(writer, op);
}

export function readTxn(reader: ByteReader, depth = 0): TxnRequest {
  // `fail` does not throw. It makes all further lists empty, which ends the recursion.
  if (depth > DEPTH_MAX) reader.fail("a transaction is nested too deeply");
  const compare = reader.list(() => readCompare(reader));
  const success = reader.list(() => readOperation(reader, depth));
  const failure = reader.list(() => readOperation(reader, depth));
  return { compare, success, failure };
}

const OPERATIONS = ["range", "put", "delete-range", "txn"] as const;

function writeOperation(writer: ByteWriter, op: RequestOp): void {
  writer.uint8(OPERATIONS.indexOf(op.type));
  if (op.type === "put") writePut(writer, op.request);
  else if (op.type === "range") writeRange(writer, op.request);
  else if (op.type === "delete-range") writeDeleteRange(writer, op.request);
  else writeTxn(writer, op.request);
}

function readOperation(reader: ByteReader, depth: number): RequestOp {
  const type = reader.oneOf(OPERATIONS);
  if (type === "put") return { type, request: readPut(reader) };
  if (type === "range") return { type, request: readRange(reader) };
  if (type === "delete-range") return { type, request: readDeleteRange(reader) };
  return { type, request: readTxn(reader, depth + 1) };
}
