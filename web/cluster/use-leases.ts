// Polls the overview of locks and leases, often enough that renewals appear promptly.
import type { Leases } from "./leases.ts";
import type { MemberCalls } from "./member-calls.ts";
import { POLL_INTERVAL_MS, type Polled, usePolled } from "./use-polled.ts";

const PAUSE_MS_MIN = 500;
/** A member with many leases spends at most about a fifth of its time on this page's requests. */
const PAUSE_PER_RESPONSE_TIME = 4;

interface TimedLeases extends Leases {
  readonly responseMs: number;
}

/** `leaseIds` lists additional leases whose remaining time is needed. A change of `hasMajority` causes a request. */
export function useLeases(
  calls: MemberCalls,
  leaseIds: { readonly current: readonly string[] },
  hasMajority: boolean,
): Polled<Leases> {
  const request = async (): Promise<TimedLeases> => {
    const sentAt = performance.now();
    const overview = await calls.leases(leaseIds.current);
    const receivedAt = performance.now();
    return { ...overview, receivedAt, responseMs: receivedAt - sentAt };
  };
  return usePolled(request, { trigger: hasMajority, pauseMsAfter });
}

/** The countdown is too low between a renewal and the next response, so that time is kept to a tenth of the TTL. */
function pauseMsAfter({ times, responseMs }: TimedLeases): number {
  const shortestTtlMs = 1000 * Math.min(...Object.values(times).map(({ grantedSeconds }) => grantedSeconds));
  return Math.min(POLL_INTERVAL_MS, Math.max(PAUSE_MS_MIN, shortestTtlMs / 10, responseMs * PAUSE_PER_RESPONSE_TIME));
}
