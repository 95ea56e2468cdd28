// The verdict on leases and the lock: no key vanished before its lease could have expired, and each guarded write came from the lock's holder.
import { GUARDED_KEY, type LeaseRecord, LOCK_PREFIX } from "./locks.ts";
import type { SeenEvent } from "./watchers.ts";

/**
 * A lease lives for its TTL, counted from when the newest renewal that was answered was sent: the server renewed it later than that, and a
 * new leader restarts its TTL. The first sighting of a deletion is an upper bound of its time, so slow watchers cause no false alarm.
 */
export function earlyExpiries(
  leases: readonly LeaseRecord[],
  log: readonly SeenEvent[],
  seenAt: ReadonlyMap<number, number>,
): readonly string[] {
  const deleted = new Map<string, number>();
  for (const { type, key, revision } of log) {
    if (type === "delete" && key.startsWith(LOCK_PREFIX))
      deleted.set(key, seenAt.get(revision) ?? Number.POSITIVE_INFINITY);
  }
  return leases
    .filter(({ isGivenBack }) => !isGivenBack)
    .flatMap(({ key, renewedAt, ttlMs, expiredAt }) => {
      const gone = Math.min(deleted.get(key) ?? Number.POSITIVE_INFINITY, expiredAt ?? Number.POSITIVE_INFINITY);
      const early = renewedAt + ttlMs - gone;
      return early > 0 ? [`${key} was gone ${early.toFixed(0)} ms before its lease could run out`] : [];
    });
}

/** Every write under the lock is its oldest key's, which is there at that revision. */
export function wrongHolders(log: readonly SeenEvent[]): readonly string[] {
  const queue = new Map<string, number>(); // in the order of creation
  const found: string[] = [];
  for (const { type, key, value, revision } of log) {
    if (key.startsWith(LOCK_PREFIX)) {
      if (type === "delete") queue.delete(key);
      else if (!queue.has(key)) queue.set(key, revision);
    }
    if (key !== GUARDED_KEY || type !== "put") continue;
    const oldest = [...queue].map((entry) => entry.join("@"))[0] ?? "nobody";
    if (value !== oldest) found.push(`${value} wrote under the lock at revision ${revision}, ${oldest} had it`);
  }
  return found;
}
