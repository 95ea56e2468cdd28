// The leases and their keys. The lessor has no clock: the leader decides that a lease has expired, and revokes it by a
// command.
//
// The lease of a put with a TTL is a key lease (key-leases.ts). It becomes an ordinary one when it is renewed, or when a
// put attaches a key to it.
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

interface HeldLease {
  lease: Lease;
  /** The keys that are deleted with the lease. In order, so that they can be compared with ranges. */
  readonly keys: SortedMap<KeyText, undefined>;
}

/** Memory, estimated. */
export const LEASE_BYTES = 400;
export const KEY_LEASE_BYTES = 150;
export const BAR_BYTES = 150;
export const ATTACHED_KEY_BYTES = 100;

/** All leases. Invariant: a key is attached to at most one, and that one exists. */
export class Lessor {
  readonly keyLeases = new KeyLeases();
  readonly barred: BarredIds;
  /** The key leases that the current command has made ordinary, as they were before. */
  converted: Lease[] = [];
  /** The leases that the puts of the current command have granted. */
  granted: Omit<Lease, "remainingSeconds">[] = [];
  private readonly buffer: WriteBuffer;
  /** The ordinary leases. */
  private readonly leasesById = new Map<LeaseId, HeldLease>();
  /** A tree, because a Map copies all its entries at once when it grows or shrinks: 60 ms for a million. */
  private readonly leaseByKey = sortedByText<LeaseId>();
  /** The leases of keys before the transaction that is being applied: what readers see until `reveal`. */
  private seen = sortedByText<LeaseId>();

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
    const own = this.keyLeases.get(id);
    if (own !== undefined) own.key = key;
    this.attach(key, id);
  }

  /** The estimated memory of leases and their keys. */
  get memoryBytes(): number {
    const leaseBytes = this.leasesById.size * LEASE_BYTES + this.keyLeases.size * KEY_LEASE_BYTES;
    return leaseBytes + this.leaseByKey.size * ATTACHED_KEY_BYTES + this.barred.size * BAR_BYTES;
  }

  lookup(id: LeaseId): Lease | undefined {
    const own = this.keyLeases.get(id);
    return own === undefined ? this.leasesById.get(id)?.lease : asLease(own);
  }

  get size(): number {
    return this.leasesById.size + this.keyLeases.size;
  }

  /**
   * The ordinary leases in the order in which they were granted. Those that the store had when it was opened come
   * first, by their ids. They can be read in steps: leases that are granted or revoked meanwhile may be missing.
   */
  *ordinary(): Generator<Lease, void, undefined> {
    for (const { lease } of this.leasesById.values()) yield lease;
  }

  leases(): readonly Lease[] {
    return [...this.ordinary(), ...Array.from(this.keyLeases.all(), asLease)];
  }

  /**
   * The ids of all leases, in the same order, to be read in steps. Later changes don't affect the result. Those of the
   * transaction that is being applied are left out.
   */
  ids(): Iterable<LeaseId> {
    const hidden = new Set(this.seen.size === 0 ? [] : this.granted.map(({ id }) => id));
    return idsOf([...this.leasesById.keys()], this.keyLeases.all(), hidden);
  }

  /** All attached keys with their leases, sorted. Takes constant time; later changes don't affect the result. */
  attachments(): Iterable<readonly [KeyText, LeaseId]> {
    return this.leaseByKey.clone().entries();
  }

  keyCount(id: LeaseId): number {
    return this.leasesById.get(id)?.keys.size ?? this.keysOfKeyLease(id).length;
  }

  /** The first key of a lease that isn't below `from`. */
  keyFrom(id: LeaseId, from: KeyText): KeyText | undefined {
    const held = this.leasesById.get(id);
    return held ? held.keys.getPairOrNextHigher(from)?.[0] : this.keysOfKeyLease(id).find((key) => key >= from);
  }

  /** The keys that are attached to a lease, sorted. Takes constant time; later changes don't affect the result. */
  keysOf(id: LeaseId): Iterable<KeyText> {
    return this.leasesById.get(id)?.keys.clone().keys() ?? this.keysOfKeyLease(id);
  }

  /** The keys of a lease, sorted, as they were before the transaction that is being applied. */
  keysSeenOf(id: LeaseId): Iterable<KeyText> {
    if (this.seen.size === 0) return this.keysOf(id);
    const unchanged = [...this.keysOf(id)].filter((key) => !this.seen.has(key));
    const changed = this.seen.toArray().flatMap(([key, before]) => (before === id ? [key] : []));
    return [...unchanged, ...changed].sort(compareTexts);
  }

  beginCommand(): void {
    if (this.converted.length > 0) this.converted = [];
    if (this.granted.length > 0) this.granted = [];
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

  /** Why a put can't have the lease that it names. */
  refusalOf({ lease: id = 0n, ttlSeconds, grantSeconds }: PutRequest): Refused | undefined {
    if (id === 0n) return undefined;
    if (this.lookup(id) !== undefined) return grantSeconds === undefined ? undefined : refuse("lease-exists");
    const mayGrant = (grantSeconds ?? ttlSeconds) !== undefined && !this.barred.has(id);
    return mayGrant ? undefined : refuse("lease-not-found");
  }

  /** Grants the ordinary lease that a put asks for. */
  grantToPut(id: LeaseId, ttlSeconds: number): void {
    const lease = { id, ttlSeconds, remainingSeconds: 0 };
    this.grant(lease);
    this.granted.push(lease);
  }

  /**
   * Moves the deadline of the key's own lease, or grants `id` if it has none or that is replaced. Returns the id to attach
   * the key to.
   */
  grantToKey(
    key: KeyText,
    { id, ttlSeconds, deadlineMs }: Omit<KeyLease, "key" | "orphan">,
    { replacesLease = false }: Pick<PutRequest, "replacesLease">,
  ): LeaseId {
    const before = replacesLease ? undefined : this.keyLeases.get(this.leaseOf(key));
    const lease = { id: before?.id ?? id, ttlSeconds, deadlineMs, key: before?.key ?? key, orphan: 0 };
    this.keyLeases.set(lease, before);
    if (before === undefined) this.granted.push(lease);
    const write = { table: "lease", key: leaseKey(lease.id), value: encodeLease(asLease(lease)) } as const;
    this.buffer.change(write, before && encodeLease(asLease(before)));
    return lease.id;
  }

  /** 0 seconds stand for a renewal. */
  checkpoint(id: LeaseId, remainingSeconds: number): void {
    const own = this.keyLeases.get(id);
    if (own !== undefined && remainingSeconds === 0) return this.makeOrdinary(own);
    const held = this.leasesById.get(id);
    if (held === undefined) return; // it was revoked meanwhile
    held.lease = { ...held.lease, remainingSeconds };
    this.buffer.put("lease", leaseKey(id), encodeLease(held.lease));
  }

  revoke(id: LeaseId): void {
    const own = this.keyLeases.get(id);
    const isEmpty = own === undefined ? this.leasesById.get(id)?.keys.size === 0 : own.key === undefined;
    assert(isEmpty, "a lease is revoked after its keys were deleted");
    if (own !== undefined) {
      this.keyLeases.delete(own);
      return this.buffer.change({ table: "lease", key: leaseKey(id), value: undefined }, encodeLease(asLease(own)));
    }
    this.leasesById.delete(id);
    this.buffer.remove("lease", leaseKey(id));
  }

  /** Attaches `key` to `id` alone; to none if that is 0n. */
  attach(key: KeyText, id: LeaseId): void {
    const before = this.leaseOf(key);
    if (before === id) return;
    this.seen.setIfNotPresent(key, before);
    this.leasesById.get(before)?.keys.delete(key);
    const left = before === 0n ? undefined : this.keyLeases.get(before);
    if (left !== undefined) this.keyLeases.markOrphan(left);
    if (id === 0n) {
      this.leaseByKey.delete(key);
      return;
    }
    const own = this.keyLeases.get(id);
    if (own?.key === key) {
      own.key = key; // the index's copy
      this.leaseByKey.set(key, own.id);
      return;
    }
    if (own !== undefined) this.makeOrdinary(own);
    const held = this.leasesById.get(id);
    assert(held !== undefined, "a key is attached to a lease that exists");
    held.keys.set(key, undefined);
    this.leaseByKey.set(key, held.lease.id); // one bigint for all its keys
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

  private makeOrdinary(own: KeyLease): void {
    const { id, ttlSeconds, key } = own;
    this.keyLeases.delete(own);
    this.converted.push(asLease(own));
    this.grant({ id, ttlSeconds, remainingSeconds: 0 });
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
