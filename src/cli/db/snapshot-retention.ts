// The choice of the snapshots that a series may lose.
//
// Problem: a cluster loses all its disks, and an empty one begins in its place. If only age counted, its scheduled
// snapshots would displace the last copy of the data.
//
// Idea: a snapshot may go only if a newer one continues its history. That one has the same cluster id, and no lower
// revision: a cluster that begins again with the same flags and without `auto` also has the same id.
import type { readOrigin } from "../../server/index.ts";

export interface Snapshot {
  readonly file: string;
  readonly bytes: number;
  /** All snapshots of unknown origin count as those of one cluster. */
  readonly origin: ReturnType<typeof readOrigin>;
}

/** The snapshots that are damaged, or that a newer one supersedes. `series` and the result are newest first. */
export function expendable(series: readonly Snapshot[]): readonly Snapshot[] {
  const highestRevisions = new Map<bigint | "unknown", number>();
  return series.filter(({ origin }) => {
    if (origin === "damaged") return true;
    const { clusterId, revision } = origin === "unknown" ? { clusterId: origin, revision: 0 } : origin;
    const isSuperseded = revision <= (highestRevisions.get(clusterId) ?? -1);
    if (!isSuperseded) highestRevisions.set(clusterId, revision);
    return isSuperseded;
  });
}

/** The oldest expendable snapshots that free `lackingBytes`. Undefined if all of them free less. */
export function toDeleteForRoom(series: readonly Snapshot[], lackingBytes: number): readonly Snapshot[] | undefined {
  const oldestFirst = expendable(series).toReversed();
  let freedBytes = 0;
  for (const [position, { bytes }] of oldestFirst.entries()) {
    freedBytes += bytes;
    if (freedBytes >= lackingBytes) return oldestFirst.slice(0, position + 1);
  }
  return undefined;
}
