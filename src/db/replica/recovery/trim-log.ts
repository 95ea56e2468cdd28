// Reclaims disk space on a stopped member by deleting the log entries that its store already includes. No data is lost.
import { members, type NodeId, RaftNode } from "../../../raft/index.ts";
import type { Wal, Work } from "../../wal/index.ts";
import { encodeSnapshotRef } from "../snapshots/snapshot-ref.ts";
import type { RecoveredStore } from "./recover-store.ts";

/**
 * Yields the disk work that trims the log. Complete each piece of work before you request the next. The `repairs` that
 * were returned when `wal` was opened must have been performed.
 */
export function* trimmingLog(id: NodeId, wal: Wal, { engine, store, initial }: RecoveredStore): Generator<Work> {
  // This node only builds snapshots from the log. It never runs an election, so the seed is irrelevant.
  const node = new RaftNode({ id, seed: 0 }, initial);
  const state = encodeSnapshotRef({ engine, appliedIndex: store.appliedIndex });
  const last = Math.min(store.appliedIndex, node.lastApplied);
  // The WAL retains all entries since the second newest snapshot, so two snapshots are needed to release them.
  for (const index of [last - 1, last]) {
    // Skip an index that is already compacted, or that predates the first membership known to this member.
    if (index < node.firstIndex || members(node.membershipAt(index)).length === 0) continue;
    yield wal.saveSnapshot(node.snapshotAt({ index, state }));
    // An empty append writes the WAL record that refers to the new snapshot.
    const record = wal.append([]);
    if (record !== undefined) yield record;
  }
  // With both options off, the only background work is the deletion of obsolete files.
  const pruning = wal.background({ isMarkDue: false, hasSpace: false });
  if (pruning !== undefined) yield pruning;
}
