// Hand-written protobuf decoders that convert KV responses directly to the client's result types. The field numbers
// come from the definitions in proto/. `reader.next()` returns the next field number, or 0 at the end of a message.
// Fields from 1000 on are Keelson's extensions to the etcd API.

import { AssertionError, MessageReader } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { type Header, KeyValue, ResultHeader } from "./key-value.ts";
import type { DeleteResult, GetResult, IncrementResult, OperationResult, PutResult, TxnResult } from "./results.ts";

/** Wraps a decoder so that a malformed response throws RpcError "internal" instead of the reader's AssertionError. */
function decoder<T>(read: (reader: MessageReader) => T): (bytes: Uint8Array) => T {
  return (bytes) => {
    try {
      return read(new MessageReader(bytes));
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      throw new RpcError("internal", `the response cannot be decoded: ${error.message}`);
    }
  };
}

export const decodePutResponse = decoder<PutResult>((reader) => {
  let header: Header = NO_HEADER;
  let prevKv: KeyValue | undefined;
  let grantedTtlSeconds = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) header = readHeader(reader.bytes());
    else if (field === 2) prevKv = readKeyValue(reader.bytes());
    else if (field === 1010) grantedTtlSeconds = reader.number();
    else reader.skip();
  }
  // 0 means that the response did not include the field, so the result omits it too.
  return grantedTtlSeconds === 0 ? { header, prevKv } : { header, prevKv, grantedTtlSeconds };
});

export const decodeIncrementResponse = decoder<IncrementResult>((reader) => {
  let value = 0;
  let lease = 0n;
  let remainingMs: number | undefined;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) value = Number(reader.int64());
    else if (field === 3) lease = reader.int64();
    else if (field === 4) remainingMs = reader.number();
    else reader.skip();
  }
  return { value, lease, remainingMs };
});

export const decodeRangeResponse = decoder<GetResult>((reader) => {
  let header: Header = NO_HEADER;
  const kvs: KeyValue[] = [];
  let more = false;
  let count = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) header = readHeader(reader.bytes());
    else if (field === 2) kvs.push(readKeyValue(reader.bytes()));
    else if (field === 3) more = reader.number() !== 0;
    else if (field === 4) count = reader.number();
    else reader.skip();
  }
  return { header, kvs, more, count };
});

export const decodeDeleteResponse = decoder<DeleteResult>((reader) => {
  let header: Header = NO_HEADER;
  let deleted = 0;
  const prevKvs: KeyValue[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) header = readHeader(reader.bytes());
    else if (field === 2) deleted = reader.number();
    else if (field === 3) prevKvs.push(readKeyValue(reader.bytes()));
    else reader.skip();
  }
  return { header, deleted, prevKvs };
});

export const decodeTxnResponse = decoder<TxnResult>((reader) => {
  let header: Header = NO_HEADER;
  let succeeded = false;
  const responses: OperationResult[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) header = readHeader(reader.bytes());
    else if (field === 2) succeeded = reader.number() !== 0;
    else if (field === 3) responses.push(readOperation(new MessageReader(reader.bytes())));
    else reader.skip();
  }
  return { header, succeeded, responses };
});

function readOperation(reader: MessageReader): OperationResult {
  const field = reader.next();
  if (field === 1) return { type: "get", ...decodeRangeResponse(reader.bytes()) };
  if (field === 2) return { type: "put", ...decodePutResponse(reader.bytes()) };
  if (field === 3) return { type: "delete", ...decodeDeleteResponse(reader.bytes()) };
  if (field === 4) return { type: "txn", ...decodeTxnResponse(reader.bytes()) };
  throw new RpcError("internal", "the response cannot be decoded: a transaction result has no known operation type");
}

function readKeyValue(bytes: Uint8Array): KeyValue {
  const reader = new MessageReader(bytes);
  const kv = {
    key: NO_BYTES as Uint8Array,
    value: NO_BYTES as Uint8Array,
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: 0n,
  };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) kv.key = reader.bytes();
    else if (field === 2) kv.createRevision = reader.number();
    else if (field === 3) kv.modRevision = reader.number();
    else if (field === 4) kv.version = reader.number();
    else if (field === 5) kv.value = reader.bytes();
    else if (field === 6) kv.lease = reader.int64();
    else reader.skip();
  }
  return new KeyValue(kv);
}

/**
 * Caches the cluster id and member id of the last header, because they rarely change and bigints are slow to decode.
 * The cache key is the encoded start of the header, so all clients can safely share the cache.
 */
let cachedIds = { bytes: new Uint8Array(0), clusterId: 0n, memberId: 0n };

function readHeader(bytes: Uint8Array): Header {
  const isCached = cachedIds.bytes.length > 0 && startsWith(bytes, cachedIds.bytes);
  const reader = new MessageReader(isCached ? bytes.subarray(cachedIds.bytes.length) : bytes);
  const header = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };
  if (isCached) {
    header.clusterId = cachedIds.clusterId;
    header.memberId = cachedIds.memberId;
  }
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) header.clusterId = BigInt.asUintN(64, reader.int64());
    else if (field === 2) {
      header.memberId = BigInt.asUintN(64, reader.int64());
      // Protobuf allows fields in any order. Cache the bytes up to here only if the revision, which changes with every
      // write, has not been read yet.
      if (header.revision === 0) cachedIds = { bytes: bytes.slice(0, reader.position), ...header };
    } else if (field === 3) header.revision = reader.number();
    else if (field === 4) header.raftTerm = reader.number();
    else reader.skip();
  }
  return new ResultHeader(header);
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  if (bytes.length < prefix.length) return false;
  for (let at = 0; at < prefix.length; at++) if (bytes[at] !== prefix[at]) return false;
  return true;
}

const NO_BYTES = new Uint8Array(0);
const NO_HEADER = new ResultHeader({ clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 });
