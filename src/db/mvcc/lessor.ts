// The leases and their keys. The lessor has no clock: the leader decides that a lease has expired, and revokes it by a
// command.
import { assert, MessageReader, MessageWriter } from "../../base/index.ts";
import type { KeyText } from "./bytes.ts";
import type { LeaseId } from "./key-value.ts";
import { compareTexts, type SortedMap, sortedByText } from "./sorted-map.ts";
import type { WriteBuffer } from "./storage/write-buffer.ts";

/** The longest TTL, in seconds. */
export const TTL_SECONDS_MAX = 9_000_000_000;

/** A lease, as its client sees it. */
export interface Lease {
  readonly id: LeaseId;
  /** The TTL that was granted. */
  readonly ttlSeconds: number;
  /** The time left at the last checkpoint; 0 without one: ttlSeconds. */
  readonly remainingSeconds: number;
}

/** The time that a lease has left on the leader, in whole seconds. */
export interface LeaseTtl {
  readonly id: LeaseId;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
}

interface HeldLease {
  lease: Lease;
  /** The keys that are deleted with the lease. In order, so that they can be compared with ranges. */
  readonly keys: SortedMap<KeyText, undefined>;
}

/** Memory, estimated. */
export const LEASE_BYTES = 400;
export const ATTACHED_KEY_BYTES = 100;

/** All leases. Invariant: a key is attached to at most one, and that one exists. */
export class Lessor {
  private readonly buffer: WriteBuffer;
  private readonly leasesById = new Map<LeaseId, HeldLease>();
  /** A tree, because a Map copies all its entries at once when it grows or shrinks: 60 ms for a million. */
  private readonly leaseByKey = sortedByText<LeaseId>();
  /** The leases of keys before the transaction that is being applied: what readers see until `reveal`. */
  private seen = sortedByText<LeaseId>();

  constructor(buffer: WriteBuffer) {
    this.buffer = buffer;
  }

  /** Adds a lease from a store that is being opened; its keys are attached afterwards. */
  restore(record: Uint8Array): void {
    const lease = decodeLease(record);
    this.leasesById.set(lease.id, { lease, keys: sortedByText() });
  }

  /** The estimated memory of leases and their keys. */
  get memoryBytes(): number {
    return this.leasesById.size * LEASE_BYTES + this.leaseByKey.size * ATTACHED_KEY_BYTES;
  }

  lookup(id: LeaseId): Lease | undefined {
    return this.leasesById.get(id)?.lease;
  }

  /**
   * All leases in the order in which they were granted. Those that the store had when it was opened come first, by
   * their ids.
   */
  leases(): readonly Lease[] {
    return [...this.leasesById.values()].map(({ lease }) => lease);
  }

  /** The ids in the same order, to be read in steps. Leases that are granted or revoked meanwhile may be missing. */
  ids(): Iterable<LeaseId> {
    return this.leasesById.keys();
  }

  /** All attached keys with their leases, sorted. Takes constant time; later changes don't affect the result. */
  attachments(): Iterable<readonly [KeyText, LeaseId]> {
    return this.leaseByKey.clone().entries();
  }

  keyCount(id: LeaseId): number {
    return this.leasesById.get(id)?.keys.size ?? 0;
  }

  /** The first key of a lease that isn't below `from`. */
  keyFrom(id: LeaseId, from: KeyText): KeyText | undefined {
    return this.leasesById.get(id)?.keys.getPairOrNextHigher(from)?.[0];
  }

  /** The keys that are attached to a lease, sorted. Takes constant time; later changes don't affect the result. */
  keysOf(id: LeaseId): Iterable<KeyText> {
    return this.leasesById.get(id)?.keys.clone().keys() ?? [];
  }

  /** The keys of a lease, sorted, as they were before the transaction that is being applied. */
  keysSeenOf(id: LeaseId): Iterable<KeyText> {
    if (this.seen.size === 0) return this.keysOf(id);
    const unchanged = [...this.keysOf(id)].filter((key) => !this.seen.has(key));
    const changed = this.seen.toArray().flatMap(([key, before]) => (before === id ? [key] : []));
    return [...unchanged, ...changed].sort(compareTexts);
  }

  /** The transaction is complete. */
  reveal(): void {
    if (this.seen.size > 0) this.seen = sortedByText();
  }

  /** The lease that a key is attached to, 0n if none. */
  leaseOf(key: KeyText): LeaseId {
    return this.leaseByKey.get(key) ?? 0n;
  }

  grant(lease: Lease): void {
    assert(lease.id !== 0n && !this.leasesById.has(lease.id), "a lease is granted once, under an id of its own");
    this.leasesById.set(lease.id, { lease, keys: sortedByText() });
    this.buffer.put("lease", leaseKey(lease.id), encodeLease(lease));
  }

  checkpoint(id: LeaseId, remainingSeconds: number): void {
    const held = this.leasesById.get(id);
    if (held === undefined) return; // it was revoked meanwhile
    held.lease = { ...held.lease, remainingSeconds };
    this.buffer.put("lease", leaseKey(id), encodeLease(held.lease));
  }

  revoke(id: LeaseId): void {
    assert(this.leasesById.get(id)?.keys.size === 0, "a lease is revoked after its keys were deleted");
    this.leasesById.delete(id);
    this.buffer.remove("lease", leaseKey(id));
  }

  /** Attaches `key` to `id` alone; to none if that is 0n. */
  attach(key: KeyText, id: LeaseId): void {
    const before = this.leaseOf(key);
    if (before === id) return;
    this.seen.setIfNotPresent(key, before);
    this.leasesById.get(before)?.keys.delete(key);
    if (id === 0n) {
      this.leaseByKey.delete(key);
      return;
    }
    const held = this.leasesById.get(id);
    assert(held !== undefined, "a key is attached to a lease that exists");
    held.keys.set(key, undefined);
    this.leaseByKey.set(key, held.lease.id); // one bigint for all its keys
  }

  /** Frees the memory of all leases. */
  release(): void {
    this.leasesById.clear();
    this.leaseByKey.clear();
  }
}

function leaseKey(id: LeaseId): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}

/** protobuf's leasepb.Lease, as etcd writes it. */
function encodeLease({ id, ttlSeconds, remainingSeconds }: Lease): Uint8Array {
  const length =
    MessageWriter.int64Length(id) +
    MessageWriter.numberLength(ttlSeconds) +
    MessageWriter.numberLength(remainingSeconds);
  const writer = new MessageWriter(new Uint8Array(length));
  writer.int64(1, id);
  writer.number(2, ttlSeconds);
  writer.number(3, remainingSeconds);
  return writer.finish();
}

function decodeLease(record: Uint8Array): Lease {
  const reader = new MessageReader(record);
  const lease = { id: 0n, ttlSeconds: 0, remainingSeconds: 0 };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) lease.id = reader.int64();
    else if (field === 2) lease.ttlSeconds = reader.number();
    else if (field === 3) lease.remainingSeconds = reader.number();
    else reader.skip();
  }
  return lease;
}
