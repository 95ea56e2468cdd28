// Checks leases and the lock: no key may be deleted before its lease expires, and every guarded write must come from
// the lock's holder.

import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { earlyDeletions, writesWithoutLock } from "../../src/lab/full/judges/leases.ts";
import { GUARDED_KEY, type LeaseRecord, LOCK_PREFIX } from "./locks.ts";

/**
 * Reports leases that expired too early. A lease must last for its TTL from the time at which the last acknowledged
 * renewal was sent, because the server renewed it after that time, and a new leader only restarts the TTL.
 */
export function earlyExpiries(
  leases: readonly LeaseRecord[],
  log: readonly SeenEvent[],
  seenAt: ReadonlyMap<number, number>,
): readonly string[] {
  const kept = leases.filter(({ isRevokeRequested }) => !isRevokeRequested);
  const keys = kept.map(({ key, renewedAt, ttlMs, expiredAt }) => ({ key, lastsUntil: renewedAt + ttlMs, expiredAt }));
  return earlyDeletions(keys, log, seenAt);
}

/** Reports guarded writes whose author did not own the oldest key in the lock's queue at that revision. */
export function wrongHolders(log: readonly SeenEvent[]): readonly string[] {
  return writesWithoutLock(log, { queuePrefix: LOCK_PREFIX, guardedKey: GUARDED_KEY });
}
