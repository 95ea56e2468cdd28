// The revision at which a history begins after a restore or forcing.
//
// Problem: clients may have seen revisions that the recovered data lacks. Suppose that a backup has revision 10, and the
// cluster went on to 50. If the restored cluster continued at 11, a watch that resumes at 51 would silently miss 40
// writes, and a new lock would get a lower fencing token than its previous holder. Skipping a fixed number of revisions
// is not enough, because a second recovery from the same data would repeat the revisions of the first.
//
// Idea: the revision follows the clock, which advances faster than a cluster can write. The old versions of the keys
// are compacted, so that a resumed watch fails.
//
// A recovery also skips a billion revisions, in case the clocks are behind. If the data stems from a recent recovery,
// that puts the revision ahead of the clock. It must still rise with time, in case this recovery is repeated too, so it
// rises at half the rate until the clock has caught up, which takes less than six hours for each billion.
import { RESTORED_REVISION_MAX } from "../../mvcc/index.ts";
import type { Recovery } from "./history.ts";

/** The minimum number of revisions that a recovery skips. It covers more than a day at 10,000 writes per second. */
export const REVISION_BUMP = 1_000_000_000;

/** Never change these two, or a later recovery could begin below an earlier one. The date is 1 January 2026. */
const EPOCH_MS = 1_767_225_600_000;
const REVISIONS_PER_MS = 100;
/** A clock that is thousands of years ahead must leave room for writes, and for further recoveries. */
const ELAPSED_MS_MAX = RESTORED_REVISION_MAX / REVISIONS_PER_MS / 2;

/** Returns the revision that a recovered store is raised to at the Unix time `wallMs`, or undefined if it is kept. */
export function firstRevision(
  { bump, parentBeganAtMs }: Pick<Recovery, "bump" | "parentBeganAtMs">,
  { revision, wallMs }: { readonly revision: number; readonly wallMs: number },
): number | undefined {
  if (bump === 0) return undefined;
  const elapsedMs = sinceEpoch(wallMs);
  const parentAgeMs = Math.max(0, elapsedMs - sinceEpoch(parentBeganAtMs ?? wallMs));
  const aboveData = revision + Math.max(bump, REVISION_BUMP) + (REVISIONS_PER_MS / 2) * parentAgeMs;
  const wanted = Math.max(REVISIONS_PER_MS * elapsedMs, aboveData);
  return Math.max(revision + 1, Math.min(wanted, RESTORED_REVISION_MAX - 1));
}

function sinceEpoch(wallMs: number): number {
  return Math.min(Math.max(0, Math.floor(wallMs) - EPOCH_MS), ELAPSED_MS_MAX);
}
