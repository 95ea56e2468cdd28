// Decides whether a restore may take the newest snapshot of a backup directory.
//
// Problem: a cluster loses all its disks, an empty cluster is bootstrapped in its place, and the scheduled backup runs
// again. The newest snapshot then lacks the data. So does one that is only the newest because a clock was wrong.
//
// Idea: the newest snapshot must have the highest revision, and must descend from the others. Retention keeps the last
// snapshot of every cluster, so the directory also remembers accidents that are over. Those must not count:
//
//   oldest first   history   restored from
//   1              A                         the lost cluster
//   2              B                         its empty replacement; if this were the newest, 1 would conflict with it
//   3              C         A               the operator has chosen 1 over 2, so neither conflicts with 3
import type { BackupOrigin } from "../../server/index.ts";
import type { Snapshot } from "./snapshot-retention.ts";

export interface Conflict {
  readonly snapshot: Snapshot;
  readonly reason: "higher-revision" | "other-history";
}

/** Returns a snapshot that may hold writes which the newest one lacks. `series` is sorted newest first. */
export function conflictWithNewest(series: readonly Snapshot[]): Conflict | undefined {
  const [newest] = series;
  // The restore itself reports why the newest file can't be read.
  if (newest?.revision === undefined) return undefined;
  const unrelated = typeof newest.origin === "string" ? undefined : findUnrelated(newest.origin, series);
  if (unrelated !== undefined) return { snapshot: unrelated, reason: "other-history" };
  const highest = series.reduce((best, next) => ((next.revision ?? 0) > (best.revision ?? 0) ? next : best));
  return highest === newest ? undefined : { snapshot: highest, reason: "higher-revision" };
}

/**
 * Follows the ancestors of the newest snapshot back in time, and returns the first snapshot that they don't explain.
 */
function findUnrelated(newest: BackupOrigin, series: readonly Snapshot[]): Snapshot | undefined {
  let ancestor = newest;
  let isBeforeUpgrade = false;
  let isBeforeRestore = false;
  for (const [position, snapshot] of series.entries()) {
    const { origin } = snapshot;
    if (typeof origin === "string") continue;
    if (origin.historyId === undefined) {
      // Earlier releases record neither histories nor restores, so only the revision counts from before an upgrade.
      isBeforeUpgrade ||= origin.clusterId === ancestor.clusterId || ancestor.restoredHistory !== undefined;
      if (isBeforeUpgrade) continue;
    } else if (descendsFrom(ancestor, origin)) {
      isBeforeRestore ||= ancestor.restoredHistory === origin.historyId;
      ancestor = origin;
      continue;
    }
    const wasPassedOver = mayBeRestoredFrom(ancestor, series.slice(position));
    // A restore raises the revision even of an empty snapshot, so compare older snapshots with the restored cluster's.
    const isSuperseded = isBeforeRestore && origin.revision <= ancestor.revision;
    if (!wasPassedOver && !isSuperseded) return snapshot;
  }
  return undefined;
}

function descendsFrom(later: BackupOrigin, { clusterId, historyId, rootHistory }: BackupOrigin): boolean {
  // After a rollback, or during an upgrade, a member of an earlier release may have written the later snapshot.
  if (later.historyId === undefined) return later.clusterId === clusterId;
  // Forcing continues a cluster's data, so all its histories since its bootstrap or restore count as one.
  const isSameCluster = (later.rootHistory ?? later.historyId) === (rootHistory ?? historyId);
  return isSameCluster || later.restoredHistory === historyId;
}

/** Whether the restore that began this history may have used one of these snapshots. */
function mayBeRestoredFrom({ restoredHistory }: BackupOrigin, snapshots: readonly Snapshot[]): boolean {
  if (restoredHistory === undefined) return false;
  if (restoredHistory === "unknown") return true;
  return snapshots.some(
    ({ origin }) => typeof origin !== "string" && (origin.historyId ?? restoredHistory) === restoredHistory,
  );
}
