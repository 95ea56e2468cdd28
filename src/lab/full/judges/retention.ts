// Checks the leader's automatic compactions against the retention period.
import type { RunEvidence } from "../evidence.ts";
import { secondsText } from "./calls.ts";

/**
 * Reports compactions that came too early, whether or not any client missed the history. A compaction at the revision
 * of a write discards the state before that write, which was still current when the write began.
 */
export function earlyCompactions({ autoCompactions, retainedWrites }: RunEvidence): readonly string[] {
  return autoCompactions.flatMap(({ revision, seenAt }) => {
    const newest = retainedWrites.findLast((write) => write.revision <= revision);
    if (newest === undefined || newest.retainedUntil <= seenAt) return [];
    return [
      `revision ${revision} was compacted by ${secondsText(seenAt)}, but revision ${newest.revision - 1} had to remain until ${secondsText(newest.retainedUntil)}`,
    ];
  });
}
