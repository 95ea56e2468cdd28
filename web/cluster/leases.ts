// Helpers for the member's overview of leases, locks and elections. Times use the page's clock.
import type { LeaseOverview } from "../../src/server/ui/status.ts";

export interface Leases extends LeaseOverview {
  readonly receivedAt: number;
}

/**
 * Returns a lease's remaining TTL in seconds, counted down from the last report. Returns undefined if there is no
 * report, or if the countdown has ended: the lease may have been renewed, and only the next report can tell.
 */
export function secondsLeft({ times, receivedAt }: Leases, lease: string, now: number): number | undefined {
  const seconds = (times[lease]?.remainingSeconds ?? 0) - Math.floor(Math.max(0, now - receivedAt) / 1000);
  return seconds > 0 ? seconds : undefined;
}

export function timeLeft(leases: Leases | undefined, lease: string, now: number): string | undefined {
  const seconds = leases && secondsLeft(leases, lease, now);
  if (seconds === undefined) return undefined;
  if (seconds < 600) return `${seconds} s`;
  return seconds < 36_000 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** Returns the text for an empty list, qualified if the overview may be stale or limited by permissions. */
export function emptyListText(what: "contests" | "leases", { isCurrent, isRestricted }: LeaseOverview): string {
  const among = isRestricted ? " among the keys that you can read" : "";
  const noun = what === "contests" ? "locks or elections" : "leases";
  if (!isCurrent) return `This member knows of no ${noun}${among}.`;
  return `There are no ${noun}${among}.`;
}
