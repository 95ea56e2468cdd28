// Checks of leases and locks, shared with the tests of real processes. Each returns one line per finding.
import type { SeenEvent } from "./events.ts";

/** A key that is put once, with a lease. */
export interface LeasedKey {
  readonly key: string;
  /** The key's owner may rely on the lease until this time. */
  lastsUntil: number;
  /** When a member first reported that the lease does not exist. */
  readonly expiredAt?: number | undefined;
}

/**
 * Reports keys that were deleted while their leases should still have been valid. `seenAt` holds the time at which each
 * revision was first received. That is an upper bound on the deletion time, so a slow watcher causes no false alarm.
 */
export function earlyDeletions(
  keys: readonly LeasedKey[],
  log: readonly SeenEvent[],
  seenAt: ReadonlyMap<number, number>,
): readonly string[] {
  const deletions = log.filter(({ type }) => type === "delete");
  const deletedAt = new Map(deletions.map(({ key, revision }) => [key, seenAt.get(revision)]));
  return keys.flatMap(({ key, lastsUntil, expiredAt = Number.POSITIVE_INFINITY }) => {
    const earlyMs = lastsUntil - Math.min(deletedAt.get(key) ?? Number.POSITIVE_INFINITY, expiredAt);
    return earlyMs > 0 ? [`${key} was gone ${earlyMs.toFixed(0)} ms before its lease could expire`] : [];
  });
}

/** Whether a key is a contender that the client has put into the queue with this prefix. */
export function isContenderKey(
  { key, lease = 0n }: { readonly key: string; readonly lease?: bigint },
  queuePrefix: string,
): boolean {
  return lease !== 0n && key === queuePrefix + lease.toString(16);
}

/**
 * The writes of `guardedKey` that didn't come from the oldest key of the lock's queue. Their value is
 * `key@createRevision`.
 */
export function writesWithoutLock(
  log: readonly SeenEvent[],
  { queuePrefix, guardedKey }: { readonly queuePrefix: string; readonly guardedKey: string },
): readonly string[] {
  const queue = new Map<string, number>(); // in the order of creation
  const found: string[] = [];
  for (const { type, key, value, revision } of log) {
    if (key.startsWith(queuePrefix)) {
      if (type === "delete") queue.delete(key);
      else if (!queue.has(key)) queue.set(key, revision);
    }
    if (key !== guardedKey || type !== "put") continue;
    const oldest = [...queue].map((entry) => entry.join("@"))[0] ?? "no one";
    if (value !== oldest) found.push(`${value} wrote under the lock at revision ${revision}, but ${oldest} held it`);
  }
  return found;
}
