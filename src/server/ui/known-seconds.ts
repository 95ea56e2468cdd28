// Caches another member's per-second activity samples. A newly opened web UI needs the whole history, and afterwards
// only the newest samples. So this member caches the history, and requests only the missing samples.
import type { ActivitySample, MemberReport } from "./status.ts";

/** The cache size, slightly more than the number of samples that a member keeps. */
const SECONDS_MAX = 320;

/** Returns how many seconds to request. `ageMs` is the age of the last report, or undefined if there is none. */
export function secondsMissing(ageMs: number | undefined): number {
  return ageMs === undefined ? SECONDS_MAX : Math.min(SECONDS_MAX, Math.ceil(ageMs / 1000) + 2);
}

/**
 * Merges the samples of an earlier report into a new report. They are dropped if the member has restarted, because its
 * clock was reset.
 */
export function mergeActivity(report: MemberReport, earlier: MemberReport | undefined): MemberReport {
  if (earlier?.run !== report.run) return report;
  const begin = report.seconds[0]?.at ?? Number.POSITIVE_INFINITY;
  const seconds = [...earlier.seconds.filter(({ at }) => at < begin), ...report.seconds];
  return { ...report, seconds: lastSamples(seconds, SECONDS_MAX) };
}

export function lastSamples(seconds: readonly ActivitySample[], count: number): readonly ActivitySample[] {
  return count <= 0 ? [] : seconds.slice(-count);
}
