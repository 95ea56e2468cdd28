// Tracks lease deadlines on the leader's monotonic clock, in ms. The leases of puts with a TTL are handled by
// key-expiry.ts instead.

import { assert, Heap } from "../../../base/index.ts";
import type { Lease, LeaseId } from "../../mvcc/index.ts";

interface Deadline {
  readonly lease: LeaseId;
  /** When the lease expires, or would have expired without a renewal. */
  readonly at: number;
}

/** Returns an upper bound for the deadline of a lease from before a restart. See ReplicaOptions.knownExpiry. */
export type KnownExpiry = (lease: Pick<Lease, "id" | "ttlSeconds">) => number;

const isEarlier = (one: Deadline, other: Deadline): boolean => one.at < other.at;

/** Used only while the replica leads. */
export class LeaseClock {
  private readonly expiresAt = new Map<LeaseId, number>();
  /** Renewing doesn't touch the heap: a renewed lease is pushed again when its old deadline comes up. */
  private deadlines = new Heap(isEarlier);

  /**
   * Gives each lease its full TTL, or the remaining TTL of its last checkpoint, plus `graceMs`. If `knownExpiry`
   * returns an earlier deadline, that deadline is used.
   */
  constructor(
    leases: Iterable<Lease>,
    { now, graceMs, knownExpiry }: { now: number; graceMs: number; knownExpiry?: KnownExpiry | undefined },
  ) {
    for (const lease of leases) {
      const { id, ttlSeconds, remainingSeconds } = lease;
      // `remainingSeconds` is 0 if the lease has no checkpoint.
      const expiresAt = now + graceMs + 1000 * (remainingSeconds > 0 ? remainingSeconds : ttlSeconds);
      this.grant(id, Math.min(expiresAt, knownExpiry?.(lease) ?? expiresAt));
    }
  }

  grant(lease: LeaseId, expiresAt: number): void {
    this.expiresAt.set(lease, expiresAt);
    this.deadlines.push({ lease, at: expiresAt });
  }

  /** Returns a lease's deadline, or undefined if the lease does not exist or is being revoked. */
  expiryOf(lease: LeaseId): number | undefined {
    return this.expiresAt.get(lease);
  }

  renew(lease: LeaseId, expiresAt: number): void {
    const before = this.expiresAt.get(lease);
    if (before === undefined) return;
    assert(expiresAt >= before, "the deadline of a lease never moves back");
    this.expiresAt.set(lease, expiresAt);
  }

  /** Forgets a revoked lease. Its heap entry remains, and the heap is rebuilt once more than half of it is stale. */
  revoked(lease: LeaseId): void {
    this.expiresAt.delete(lease);
    if (this.deadlines.size <= 2 * this.expiresAt.size) return;
    this.deadlines = new Heap(isEarlier);
    for (const [id, at] of this.expiresAt) this.deadlines.push({ lease: id, at });
  }

  /**
   * Whether a lease may have expired by `now`. The stale heap entry of a renewed or revoked lease also makes it true.
   */
  hasDeadlineBy(now: number): boolean {
    const { first } = this.deadlines;
    return first !== undefined && first.at <= now;
  }

  /** Removes and returns at most `countMax` expired leases, the earliest first. They can't be renewed any more. */
  takeExpired(now: number, countMax: number): LeaseId[] {
    const expired: LeaseId[] = [];
    while (expired.length < countMax) {
      const { first } = this.deadlines;
      if (first === undefined || first.at > now) break;
      this.deadlines.pop();
      const expiresAt = this.expiresAt.get(first.lease);
      if (expiresAt === undefined) continue; // the stale heap entry of a lease that is already gone
      if (expiresAt > now) {
        this.deadlines.push({ lease: first.lease, at: expiresAt });
      } else {
        this.expiresAt.delete(first.lease);
        expired.push(first.lease);
      }
    }
    return expired;
  }
}
