// A lease, and its row in the engine: protobuf's leasepb.Lease, as etcd writes it.
import { MessageReader, MessageWriter, Slab } from "../../base/index.ts";
import type { LeaseId } from "./key-value.ts";

/** A lease, as its client sees it. */
export interface Lease {
  readonly id: LeaseId;
  /** The TTL that was granted. */
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint. 0 means that there is no checkpoint, so the full TTL applies. */
  readonly remainingSeconds: number;
  /** The expiry time on the cluster's clock. Only a lease that was granted by a put with a TTL has a deadline. */
  readonly deadlineMs?: number;
}

/** The protobuf field number of `deadlineMs`. This field is Keelson's extension of etcd's message. */
const DEADLINE_FIELD = 15;
/** Scratch space for `leaseKey`. */
const ID_BYTES = new Uint8Array(8);
const ID_VIEW = new DataView(ID_BYTES.buffer);
/**
 * Allocates rows from shared buffers, which can be garbage-collected once their rows are committed.
 */
const slab = new Slab();

/** Returns the key of a lease's row: the id as 8 big-endian bytes. */
export function leaseKey(id: LeaseId): Uint8Array {
  const key = slab.allocate(ID_BYTES.length);
  ID_VIEW.setBigInt64(0, id);
  key.set(ID_BYTES);
  return key;
}

export function encodeLease({ id, ttlSeconds, remainingSeconds, deadlineMs = 0 }: Lease): Uint8Array {
  const length =
    MessageWriter.int64Length(id) +
    MessageWriter.numberLength(ttlSeconds) +
    MessageWriter.numberLength(remainingSeconds) +
    MessageWriter.numberLength(deadlineMs);
  const writer = new MessageWriter(slab.allocate(length));
  writer.int64(1, id);
  writer.number(2, ttlSeconds);
  writer.number(3, remainingSeconds);
  writer.number(DEADLINE_FIELD, deadlineMs);
  return writer.finish();
}

export function decodeLease(record: Uint8Array): Lease {
  const reader = new MessageReader(record);
  const lease = { id: 0n, ttlSeconds: 0, remainingSeconds: 0 };
  let deadlineMs = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) lease.id = reader.int64();
    else if (field === 2) lease.ttlSeconds = reader.number();
    else if (field === 3) lease.remainingSeconds = reader.number();
    else if (field === DEADLINE_FIELD) deadlineMs = reader.number();
    else reader.skip();
  }
  return deadlineMs === 0 ? lease : { ...lease, deadlineMs };
}
