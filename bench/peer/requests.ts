// The benchmark's requests, encoded before anything is measured.
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import * as pb from "../../src/protocol/etcd/proto/index.ts";
import { messagePrefixOf } from "../../src/protocol/http2/index.ts";
import { headersOf } from "./lean-client.ts";

export const METHODS = {
  put: headersOf("/etcdserverpb.KV/Put"),
  range: headersOf("/etcdserverpb.KV/Range"),
  txn: headersOf("/etcdserverpb.KV/Txn"),
  leaseGrant: headersOf("/etcdserverpb.Lease/LeaseGrant"),
  leaseKeepAlive: headersOf("/etcdserverpb.Lease/LeaseKeepAlive"),
  watch: headersOf("/etcdserverpb.Watch/Watch"),
};

/** The default value size. */
const VALUE_BYTES = 256;
const VALUE = new Uint8Array(VALUE_BYTES).fill(0x61);

function request<Schema extends DescMessage>(schema: Schema, message: MessageInitShape<Schema>): Uint8Array {
  const bytes = toBinary(schema, create(schema, message));
  return Buffer.concat([messagePrefixOf(bytes), bytes]);
}

/** Returns the 16-byte key with the given number. */
export function keyOf(number: number): Uint8Array {
  return Buffer.from(`key-${String(number).padStart(12, "0")}`);
}

export function encodePut(key: Uint8Array, value: Uint8Array = VALUE): Uint8Array {
  return request(pb.PutRequestSchema, { key, value });
}

export function encodeGet(key: Uint8Array, { serializable }: { readonly serializable: boolean }): Uint8Array {
  return request(pb.RangeRequestSchema, { key, serializable });
}

/** Encodes a range request for the keys with numbers in [0, `count`). */
export function encodeRange(count: number): Uint8Array {
  return request(pb.RangeRequestSchema, { key: keyOf(0), rangeEnd: keyOf(count) });
}

/** Encodes a transaction that puts `puts` consecutive keys, starting at `first`. */
export function encodeTxn(first: number, puts: number): Uint8Array {
  const success = Array.from({ length: puts }, (_, at) => ({
    request: { case: "requestPut" as const, value: { key: keyOf(first + at), value: VALUE } },
  }));
  return request(pb.TxnRequestSchema, { success });
}

export function encodeLeaseGrant(ttlSeconds: number): Uint8Array {
  return request(pb.LeaseGrantRequestSchema, { TTL: BigInt(ttlSeconds) });
}

export function decodeLeaseId(grantResponse: Uint8Array): bigint {
  return fromBinary(pb.LeaseGrantResponseSchema, grantResponse).ID;
}

export function encodeKeepAlive(lease: bigint): Uint8Array {
  return request(pb.LeaseKeepAliveRequestSchema, { ID: lease });
}

export function encodeWatch(key: Uint8Array, rangeEnd: Uint8Array = new Uint8Array(0)): Uint8Array {
  return request(pb.WatchRequestSchema, { requestUnion: { case: "createRequest", value: { key, rangeEnd } } });
}

/**
 * Counts the events (field 11) in a watch response. Not decoding them keeps the client's cost low for both products.
 */
export function eventsIn(watchResponse: Uint8Array): number {
  let events = 0;
  for (let at = 0; at < watchResponse.length;) {
    const tag = watchResponse[at++] ?? 0; // a single byte, because all field numbers are below 16
    let value = 0;
    for (let byte = 128, scale = 1; byte >= 128; scale *= 128) {
      byte = watchResponse[at++] ?? 0;
      value += (byte & 127) * scale;
    }
    if (tag >>> 3 === 11) events++;
    if ((tag & 7) === 2) at += value;
  }
  return events;
}
