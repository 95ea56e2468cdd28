// Decides which snapshots in a backup directory may be deleted.
//
// Suppose that a cluster loses all its disks, and an empty cluster is bootstrapped in its place. If retention
// considered only age, the new cluster's scheduled snapshots would displace the last copy of the data.
//
// A snapshot may therefore be deleted only if a newer snapshot has the same cluster ID and at least the same revision.
// The ID alone is not enough: a cluster that is recreated with the same flags, and without
// --initial-cluster-state=auto, gets the same ID.
import type { readOrigin } from "../../server/index.ts";

export interface Snapshot {
  readonly file: string;
  readonly bytes: number;
  /** All snapshots of unknown origin are treated as belonging to one cluster. */
  readonly origin: ReturnType<typeof readOrigin>;
}

/** Returns the snapshots that are corrupt or superseded. Both `series` and the result are sorted newest first. */
export function deletableSnapshots(series: readonly Snapshot[]): readonly Snapshot[] {
  const highestRevisions = new Map<bigint | "unknown", number>();
  return series.filter(({ origin }) => {
    if (origin === "damaged") return true;
    const { clusterId, revision } = origin === "unknown" ? { clusterId: origin, revision: 0 } : origin;
    const isSuperseded = revision <= (highestRevisions.get(clusterId) ?? -1);
    if (!isSuperseded) highestRevisions.set(clusterId, revision);
    return isSuperseded;
  });
}

/** Returns the oldest deletable snapshots whose deletion frees `neededBytes`, or undefined if that is impossible. */
export function selectToFreeSpace(series: readonly Snapshot[], neededBytes: number): readonly Snapshot[] | undefined {
  const oldestFirst = deletableSnapshots(series).toReversed();
  let freedBytes = 0;
  for (const [position, { bytes }] of oldestFirst.entries()) {
    freedBytes += bytes;
    if (freedBytes >= neededBytes) return oldestFirst.slice(0, position + 1);
  }
  return undefined;
}
