// The shortening of a stopped member's log to what its store lacks, to win room on a full disk. No data is lost.
import { members, type NodeId, RaftNode } from "../../../raft/index.ts";
import type { Wal, Work } from "../../wal/index.ts";
import { encodeSnapshotRef } from "../snapshots/snapshot-ref.ts";
import type { RecoveredStore } from "./recover-store.ts";

/** Perform each piece of work before you take the next. The repairs of `wal` must be done. */
export function* trimmingLog(id: NodeId, wal: Wal, { engine, store, initial }: RecoveredStore): Generator<Work> {
  const node = new RaftNode({ id, seed: 0 }, initial);
  const state = encodeSnapshotRef({ engine, appliedIndex: store.appliedIndex });
  const last = Math.min(store.appliedIndex, node.lastApplied);
  // The log is kept from the older of two snapshots.
  for (const index of [last - 1, last]) {
    if (index < node.firstIndex || members(node.membershipAt(index)).length === 0) continue;
    yield wal.saveSnapshot(node.snapshotAt({ index, state }));
    const record = wal.append([]);
    if (record !== undefined) yield record;
  }
  const pruning = wal.background({ isMarkDue: false, hasRoom: false });
  if (pruning !== undefined) yield pruning;
}
