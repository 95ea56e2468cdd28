// The leases and their keys. The lessor has no clock: the leader decides that a lease has expired, and revokes it by a
// command.
//
// There are two kinds of leases. An "ordinary" lease is etcd's: it can be renewed, and can have any number of keys. A
// "key lease" (key-leases.ts) is granted by a put with a TTL, and has one key and a deadline. A key lease is converted
// to an ordinary lease when it is renewed, or when a put attaches another key to it. A key lease that has lost its key
// is an "orphan"; its field `orphan` is 0 until then.
import { assert } from "../../base/index.ts";
import { BarredIds } from "./barred-ids.ts";
import type { KeyText } from "./bytes.ts";
import { type KeyLease, KeyLeases } from "./key-leases.ts";
import type { LeaseId } from "./key-value.ts";
import { decodeLease, encodeLease, type Lease, leaseKey } from "./lease-record.ts";
import { type PutRequest, type Refused, refuse } from "./requests.ts";
import { compareTexts, type SortedMap, sortedByText } from "./sorted-map.ts";
import type { WriteBuffer } from "./storage/write-buffer.ts";

/** The longest TTL, in seconds. */
export const TTL_SECONDS_MAX = 9_000_000_000;

/** The time that a lease has left on the leader, in whole seconds. */
export interface LeaseTtl {
  readonly id: LeaseId;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
}

/** An ordinary lease with its keys. An id that has no HeldLease belongs to a key lease, or to no lease at all. */
interface HeldLease {
  lease: Lease;
  /** The keys that are deleted with the lease. They are sorted, so that they can be checked against key ranges. */
  readonly keys: SortedMap<KeyText, undefined>;
}

/** The estimated memory of an ordinary lease, a key lease, a barred id (barred-ids.ts) and an attached key. */
export const LEASE_BYTES = 400;
export const KEY_LEASE_BYTES = 150;
export const BAR_BYTES = 150;
export const ATTACHED_KEY_BYTES = 100;

/** Holds all leases. Invariant: a key is attached to at most one lease, and that lease exists. */
export class Lessor {
  readonly keyLeases = new KeyLeases();
  /** The lease ids that puts temporarily may not grant, so that a delayed duplicate cannot revive a revoked lease. */
  readonly barred: BarredIds;
  /** The key leases that the current command has converted to ordinary leases, in their state before the conversion. */
  converted: Lease[] = [];
  /** The leases that the puts of the current command have granted. */
  granted: Omit<Lease, "remainingSeconds">[] = [];
  private readonly buffer: WriteBuffer;
  /** The ordinary leases. */
  private readonly leasesById = new Map<LeaseId, HeldLease>();
  /** The lease of each attached key. A Map would block for 60 ms per million entries whenever it is resized. */
  private readonly leaseByKey = sortedByText<LeaseId>();
  /**
   * For each key whose lease the current transaction has changed, the previous lease (0n for none). A transaction is
   * applied in several steps, and readers must see the previous leases until `endTxn`.
   */
  private leaseBeforeTxn = sortedByText<LeaseId>();

  constructor(buffer: WriteBuffer) {
    this.buffer = buffer;
    this.barred = new BarredIds(buffer);
  }

  /** Adds a lease from a store that is being opened; its keys are attached afterwards. */
  restore(record: Uint8Array): void {
    const lease = decodeLease(record);
    const { id, ttlSeconds, deadlineMs } = lease;
    if (deadlineMs === undefined) this.leasesById.set(id, { lease, keys: sortedByText() });
    else this.keyLeases.set({ id, ttlSeconds, deadlineMs, key: undefined, orphan: 0 });
  }

  /** Attaches a key of a store that is being opened. */
  restoreKey(key: KeyText, id: LeaseId): void {
    const keyLease = this.keyLeases.get(id);
    if (keyLease !== undefined) keyLease.key = key;
    this.attach(key, id);
  }

  /** The estimated memory of leases and their keys. */
  get memoryBytes(): number {
    const leaseBytes = this.leasesById.size * LEASE_BYTES + this.keyLeases.size * KEY_LEASE_BYTES;
    return leaseBytes + this.leaseByKey.size * ATTACHED_KEY_BYTES + this.barred.size * BAR_BYTES;
  }

  lookup(id: LeaseId): Lease | undefined {
    const keyLease = this.keyLeases.get(id);
    return keyLease === undefined ? this.leasesById.get(id)?.lease : asLease(keyLease);
  }

  get size(): number {
    return this.leasesById.size + this.keyLeases.size;
  }

  /**
   * Yields the ordinary leases: first those that were loaded when the store was opened, in id order, and then the
   * others in the order of their grants. Leases that are granted or revoked during the iteration may be missing.
   */
  *ordinary(): Generator<Lease, void, undefined> {
    for (const { lease } of this.leasesById.values()) yield lease;
  }

  leases(): readonly Lease[] {
    return [...this.ordinary(), ...Array.from(this.keyLeases.all(), asLease)];
  }

  /**
   * Returns the ids of all leases: the ordinary leases, then the key leases. Leases granted by a transaction that is
   * still being applied are left out. Later changes don't affect the result, so it can be read in steps.
   */
  ids(): Iterable<LeaseId> {
    // A put that grants a lease also attaches its key, so `leaseBeforeTxn` has an entry for it until `endTxn`.
    const isTxnInProgress = this.leaseBeforeTxn.size > 0;
    const hidden = new Set(isTxnInProgress ? this.granted.map(({ id }) => id) : []);
    return idsOf([...this.leasesById.keys()], this.keyLeases.all(), hidden);
  }

  /** All attached keys with their leases, sorted. Takes constant time; later changes don't affect the result. */
  attachments(): Iterable<readonly [KeyText, LeaseId]> {
    return this.leaseByKey.clone().entries();
  }

  keyCount(id: LeaseId): number {
    const held = this.leasesById.get(id);
    return held === undefined ? this.keysOfKeyLease(id).length : held.keys.size;
  }

  /** Returns the lease's lowest key that is greater than or equal to `from`, if there is one. */
  keyFrom(id: LeaseId, from: KeyText): KeyText | undefined {
    const held = this.leasesById.get(id);
    if (held === undefined) return this.keysOfKeyLease(id).find((key) => key >= from);
    return held.keys.getPairOrNextHigher(from)?.[0];
  }

  /** The keys that are attached to a lease, sorted. Takes constant time; later changes don't affect the result. */
  keysOf(id: LeaseId): Iterable<KeyText> {
    const held = this.leasesById.get(id);
    return held === undefined ? this.keysOfKeyLease(id) : held.keys.clone().keys();
  }

  /** The keys of a lease, sorted, as they were before the transaction that is being applied. */
  keysSeenOf(id: LeaseId): Iterable<KeyText> {
    if (this.leaseBeforeTxn.size === 0) return this.keysOf(id);
    const keys = [...this.keysOf(id)].filter((key) => !this.leaseBeforeTxn.has(key));
    for (const [key, previousLease] of this.leaseBeforeTxn.entries()) if (previousLease === id) keys.push(key);
    return keys.sort(compareTexts);
  }

  beginCommand(): void {
    if (this.converted.length > 0) this.converted = [];
    if (this.granted.length > 0) this.granted = [];
  }

  /** Makes the lease changes of the current transaction visible to readers. */
  endTxn(): void {
    if (this.leaseBeforeTxn.size > 0) this.leaseBeforeTxn = sortedByText();
  }

  /** The lease that a key is attached to, 0n if none. */
  leaseOf(key: KeyText): LeaseId {
    return this.leaseByKey.get(key) ?? 0n;
  }

  /** `previousRow` is the row of the key lease that this lease replaces, if any. */
  grant(lease: Lease, previousRow?: Uint8Array): void {
    assert(lease.id !== 0n && this.lookup(lease.id) === undefined, "a lease is granted once, with a unique nonzero id");
    this.leasesById.set(lease.id, { lease, keys: sortedByText() });
    this.buffer.change({ table: "lease", key: leaseKey(lease.id), value: encodeLease(lease) }, previousRow);
  }

  /**
   * Checks the lease id of a put, and returns undefined if it is acceptable. With `grantSeconds`, the lease must not
   * exist yet. A lease that does not exist is acceptable only if the put grants it and its id is not barred.
   */
  refusalOf({ lease: id = 0n, ttlSeconds, grantSeconds }: PutRequest): Refused | undefined {
    if (id === 0n) return undefined;
    if (this.lookup(id) !== undefined) return grantSeconds === undefined ? undefined : refuse("lease-exists");
    const hasTtl = grantSeconds !== undefined || ttlSeconds !== undefined;
    const mayGrant = hasTtl && !this.barred.has(id);
    return mayGrant ? undefined : refuse("lease-not-found");
  }

  /** Grants the ordinary lease that a put asks for. */
  grantToPut(id: LeaseId, ttlSeconds: number): void {
    const lease = { id, ttlSeconds, remainingSeconds: 0 };
    this.grant(lease);
    this.granted.push(lease);
  }

  /**
   * Gives a key a TTL, and returns the id of the lease to which the caller must attach the key. If the key already has
   * a key lease, that lease gets the new deadline. Otherwise, or with `replacesLease`, a key lease `id` is granted.
   */
  grantToKey(
    key: KeyText,
    { id, ttlSeconds, deadlineMs }: Omit<KeyLease, "key" | "orphan">,
    { replacesLease = false }: Pick<PutRequest, "replacesLease">,
  ): LeaseId {
    const existing = replacesLease ? undefined : this.keyLeases.get(this.leaseOf(key));
    // `existing.key` equals `key`, but is the copy that is shared with the index, which saves memory.
    const lease = { id: existing?.id ?? id, ttlSeconds, deadlineMs, key: existing?.key ?? key, orphan: 0 };
    this.keyLeases.set(lease, existing);
    if (existing === undefined) this.granted.push(lease);
    const write = { table: "lease", key: leaseKey(lease.id), value: encodeLease(asLease(lease)) } as const;
    const previousRow = existing === undefined ? undefined : encodeLease(asLease(existing));
    this.buffer.change(write, previousRow);
    return lease.id;
  }

  /**
   * Records the remaining TTL of an ordinary lease. A `remainingSeconds` of 0 means that the lease was renewed, which
   * also converts a key lease to an ordinary lease.
   */
  checkpoint(id: LeaseId, remainingSeconds: number): void {
    const keyLease = this.keyLeases.get(id);
    if (keyLease !== undefined && remainingSeconds === 0) {
      this.makeOrdinary(keyLease);
      return;
    }
    const held = this.leasesById.get(id);
    if (held === undefined) return; // it was revoked meanwhile, or is a key lease, which needs no checkpoint
    held.lease = { ...held.lease, remainingSeconds };
    this.buffer.put("lease", leaseKey(id), encodeLease(held.lease));
  }

  revoke(id: LeaseId): void {
    const keyLease = this.keyLeases.get(id);
    const isEmpty = keyLease === undefined ? this.leasesById.get(id)?.keys.size === 0 : keyLease.key === undefined;
    assert(isEmpty, "a lease is revoked after its keys were deleted");
    if (keyLease !== undefined) {
      this.keyLeases.delete(keyLease);
      const previousRow = encodeLease(asLease(keyLease)); // passing it saves a read from the engine
      this.buffer.change({ table: "lease", key: leaseKey(id), value: undefined }, previousRow);
      return;
    }
    this.leasesById.delete(id);
    this.buffer.remove("lease", leaseKey(id));
  }

  /** Detaches `key` from its current lease, and attaches it to the lease `id`, unless `id` is 0n. */
  attach(key: KeyText, id: LeaseId): void {
    const previousId = this.leaseOf(key);
    if (previousId === id) return;
    this.leaseBeforeTxn.setIfNotPresent(key, previousId);
    this.leasesById.get(previousId)?.keys.delete(key);
    const previousKeyLease = previousId === 0n ? undefined : this.keyLeases.get(previousId);
    if (previousKeyLease !== undefined) this.keyLeases.markOrphan(previousKeyLease);
    if (id === 0n) {
      this.leaseByKey.delete(key);
      return;
    }
    const keyLease = this.keyLeases.get(id);
    const isOwnKeyLease = keyLease?.key === key; // set up by `grantToKey` or `restoreKey`
    if (isOwnKeyLease) {
      keyLease.key = key; // an equal string, but this copy is shared with the index, which saves memory
      this.leaseByKey.set(key, keyLease.id);
      return;
    }
    if (keyLease !== undefined) this.makeOrdinary(keyLease);
    const held = this.leasesById.get(id);
    assert(held !== undefined, "a key is attached to a lease that exists");
    held.keys.set(key, undefined);
    this.leaseByKey.set(key, held.lease.id); // equals `id`, but lets all keys of the lease share one bigint
  }

  /** Frees the memory of all leases. */
  release(): void {
    this.leasesById.clear();
    this.keyLeases.clear();
    this.barred.clear();
    this.leaseByKey.clear();
  }

  private keysOfKeyLease(id: LeaseId): readonly KeyText[] {
    const key = this.keyLeases.get(id)?.key;
    return key === undefined ? [] : [key];
  }

  private makeOrdinary(keyLease: KeyLease): void {
    const { id, ttlSeconds, key } = keyLease;
    this.keyLeases.delete(keyLease);
    this.converted.push(asLease(keyLease));
    this.grant({ id, ttlSeconds, remainingSeconds: 0 }, encodeLease(asLease(keyLease)));
    if (key !== undefined) this.leasesById.get(id)?.keys.set(key, undefined);
  }
}

function asLease({ id, ttlSeconds, deadlineMs }: KeyLease): Lease {
  return { id, ttlSeconds, remainingSeconds: 0, deadlineMs };
}

function* idsOf(
  ordinary: readonly LeaseId[],
  keyLeases: Iterable<KeyLease>,
  hidden: ReadonlySet<LeaseId>,
): Generator<LeaseId, void, undefined> {
  for (const id of ordinary) if (!hidden.has(id)) yield id;
  for (const { id } of keyLeases) if (!hidden.has(id)) yield id;
}
