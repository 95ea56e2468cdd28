// The seconds that another member has told. Each page needs others: one that was just opened all of them, the next one only the last. So this member
// remembers them, and asks for those that it doesn't know yet.
import type { MemberReport, Second } from "./status.ts";

/** As many as a member keeps, and a few more. */
const SECONDS_MAX = 320;

/** How many to ask for, if the last answer is so old; undefined: there is none. */
export function secondsMissing(ageMs: number | undefined): number {
  return ageMs === undefined ? SECONDS_MAX : Math.min(SECONDS_MAX, Math.ceil(ageMs / 1000) + 2);
}

/** An answer with the seconds of the earlier ones. A member that was restarted has another clock, and begins anew. */
export function withEarlier(figures: MemberReport, earlier: MemberReport | undefined): MemberReport {
  if (earlier?.run !== figures.run) return figures;
  const begin = figures.seconds[0]?.at ?? Number.POSITIVE_INFINITY;
  const seconds = [...earlier.seconds.filter(({ at }) => at < begin), ...figures.seconds];
  return { ...figures, seconds: lastOf(seconds, SECONDS_MAX) };
}

export function lastOf(seconds: readonly Second[], count: number): readonly Second[] {
  return count <= 0 ? [] : seconds.slice(-count);
}
