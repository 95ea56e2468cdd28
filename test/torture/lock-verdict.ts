// The verdict on leases and the lock: no key vanished before its lease could have expired, and each guarded write came
// from the lock's holder.

import type { SeenEvent } from "../../src/lab/full/judges/events.ts";
import { earlyDeletions, writesWithoutLock } from "../../src/lab/full/judges/leases.ts";
import { GUARDED_KEY, type LeaseRecord, LOCK_PREFIX } from "./locks.ts";

/**
 * A lease lives for its TTL, counted from when the newest renewal that was answered was sent: the server renewed it
 * later than that, and a new leader restarts its TTL.
 */
export function earlyExpiries(
  leases: readonly LeaseRecord[],
  log: readonly SeenEvent[],
  seenAt: ReadonlyMap<number, number>,
): readonly string[] {
  const kept = leases.filter(({ isGivenBack }) => !isGivenBack);
  const keys = kept.map(({ key, renewedAt, ttlMs, expiredAt }) => ({ key, lastsUntil: renewedAt + ttlMs, expiredAt }));
  return earlyDeletions(keys, log, seenAt);
}

/** Every write under the lock is its oldest key's, which is there at that revision. */
export function wrongHolders(log: readonly SeenEvent[]): readonly string[] {
  return writesWithoutLock(log, { queuePrefix: LOCK_PREFIX, guardedKey: GUARDED_KEY });
}
