// The leases that puts with a TTL have granted. Each has at most one key, and a deadline on the cluster's clock
// (db/replica/leases/cluster-clock.ts).
//
// There may be millions, so they are kept in trees: a Map copies all its entries in one turn when it grows.
import type { KeyText } from "./bytes.ts";
import type { LeaseId } from "./key-value.ts";
import { sortedBy } from "./sorted-map.ts";

/** The first cluster version that has them. */
export const KEY_LEASES_VERSION = 5;

export interface KeyLease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  readonly deadlineMs: number;
  /** Undefined: it is an orphan, whose key was deleted or has left it. */
  key: KeyText | undefined;
  /** Its number among the orphans; 0: it is none. */
  orphan: number;
}

/** What a leader needs to end such leases. */
export type KeyLeaseSchedule = Pick<
  KeyLeases,
  "size" | "latestTimeMs" | "noteTime" | "lastOrphan" | "overdueAt" | "orphansUpTo"
>;

const compareIds = (a: LeaseId, b: LeaseId): number => (a < b ? -1 : a > b ? 1 : 0);

export class KeyLeases {
  /** The newest time that the log has shown. It outlives the leases, so that the cluster's clock never starts again. */
  latestTimeMs = 0;
  /** Orphans are numbered from 1, as this member finds them. */
  lastOrphan = 0;
  private readonly byId = sortedBy<LeaseId, KeyLease>(compareIds);
  private readonly byDeadline = sortedBy<KeyLease, undefined>(
    (a, b) => a.deadlineMs - b.deadlineMs || compareIds(a.id, b.id),
  );
  private readonly orphans = sortedBy<number, LeaseId>((a, b) => a - b);

  get size(): number {
    return this.byId.size;
  }

  get(id: LeaseId): KeyLease | undefined {
    return this.byId.get(id);
  }

  /** In the order of their ids. Takes constant time; later changes don't affect the result. */
  all(): Iterable<KeyLease> {
    return this.byId.clone().values();
  }

  /** `replaced`: the lease with the same id, if there is one. */
  set(lease: KeyLease, replaced?: KeyLease): void {
    if (replaced !== undefined) this.byDeadline.delete(replaced);
    this.byId.set(lease.id, lease);
    this.byDeadline.set(lease, undefined);
    this.noteTime(lease.deadlineMs - 1000 * lease.ttlSeconds); // a backup has no other record of the time
  }

  noteTime(timeMs: number): void {
    this.latestTimeMs = Math.max(this.latestTimeMs, timeMs);
  }

  delete(lease: KeyLease): void {
    this.byId.delete(lease.id);
    this.byDeadline.delete(lease);
    this.orphans.delete(lease.orphan);
  }

  markOrphan(lease: KeyLease): void {
    lease.key = undefined;
    lease.orphan = ++this.lastOrphan;
    this.orphans.set(lease.orphan, lease.id);
  }

  /** The first leases whose deadline is before `timeMs`. The order is the same on all members. */
  overdueAt(timeMs: number, countMax: number): LeaseId[] {
    const ids: LeaseId[] = [];
    for (const { id, deadlineMs } of this.byDeadline.keys()) {
      if (deadlineMs >= timeMs || ids.length >= countMax) break;
      ids.push(id);
    }
    return ids;
  }

  /** The first orphans whose number is at most `last`. */
  orphansUpTo(last: number, countMax: number): LeaseId[] {
    return this.orphans.getRange(0, last, true, countMax).map(([, id]) => id);
  }

  clear(): void {
    this.byId.clear();
    this.byDeadline.clear();
    this.orphans.clear();
  }
}
