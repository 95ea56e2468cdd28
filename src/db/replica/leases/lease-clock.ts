// When each lease expires, by the leader's monotonic clock.
import type { Lease, LeaseId } from "../../mvcc/index.ts";

interface Deadline {
  readonly lease: LeaseId;
  /** When the lease expires, or would have expired without a renewal. */
  readonly at: number;
}

/** Used only while the replica leads. */
export class LeaseClock {
  private readonly expiresAt = new Map<LeaseId, number>();
  /** A binary heap. Renewing doesn't touch it: a renewed lease is put back when its old deadline comes up. */
  private readonly heap: Deadline[] = [];

  /** Each lease starts with its TTL, or with what the last checkpoint left of it, plus `graceMs`. */
  constructor(leases: readonly Lease[], { now, graceMs }: { readonly now: number; readonly graceMs: number }) {
    for (const { id, ttlSeconds, remainingSeconds } of leases) {
      this.grant(id, now + graceMs + 1000 * (remainingSeconds > 0 ? remainingSeconds : ttlSeconds));
    }
  }

  grant(lease: LeaseId, expiresAt: number): void {
    this.expiresAt.set(lease, expiresAt);
    this.push({ lease, at: expiresAt });
  }

  /** Undefined: the lease doesn't exist, or is being revoked. */
  expiryOf(lease: LeaseId): number | undefined {
    return this.expiresAt.get(lease);
  }

  /** `expiresAt` is never earlier than before. */
  renew(lease: LeaseId, expiresAt: number): void {
    if (this.expiresAt.has(lease)) this.expiresAt.set(lease, expiresAt);
  }

  revoked(lease: LeaseId): void {
    this.expiresAt.delete(lease);
  }

  /** Removes and returns at most `countMax` expired leases, the earliest first. They can't be renewed any more. */
  takeExpired(now: number, countMax: number): LeaseId[] {
    const expired: LeaseId[] = [];
    for (let first = this.heap[0]; first !== undefined && first.at <= now; first = this.heap[0]) {
      if (expired.length >= countMax) break;
      this.pop();
      const expiresAt = this.expiresAt.get(first.lease);
      if (expiresAt === undefined) continue;
      if (expiresAt > now) {
        this.push({ lease: first.lease, at: expiresAt });
      } else {
        this.expiresAt.delete(first.lease);
        expired.push(first.lease);
      }
    }
    return expired;
  }

  private push(deadline: Deadline): void {
    const heap = this.heap;
    let at = heap.push(deadline) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (this.at(parent) <= deadline.at) break;
      this.swap(at, parent);
      at = parent;
    }
  }

  private pop(): void {
    const last = this.heap.pop();
    if (last === undefined || this.heap.length === 0) return;
    this.heap[0] = last;
    for (let at = 0; ; ) {
      const left = 2 * at + 1;
      const child = this.at(left + 1) < this.at(left) ? left + 1 : left;
      if (this.at(child) >= last.at) return;
      this.swap(at, child);
      at = child;
    }
  }

  private at(place: number): number {
    return this.heap[place]?.at ?? Number.POSITIVE_INFINITY;
  }

  private swap(a: number, b: number): void {
    const [first, second] = [this.heap[a], this.heap[b]];
    if (first === undefined || second === undefined) return;
    this.heap[a] = second;
    this.heap[b] = first;
  }
}
