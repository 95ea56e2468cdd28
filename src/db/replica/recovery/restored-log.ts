// Initializes the log of a member whose store was restored from a backup.
//
// Problem: entries 1, 2, 3, … of a new log say nothing about the restored keys. A member with an empty directory would
// apply those entries to an empty store, and serve different data than its peers.
//
// Idea: the log begins with a snapshot, as if it had been compacted. A member that lacks the snapshot receives the
// store, like any lagging member. All members restored from the same backup start with the same snapshot, so they need
// nothing from each other.

import type { MemberAttributes } from "../../../base/index.ts";
import type { HardState, Snapshot } from "../../../raft/index.ts";
import type { BackupOrigin, Store } from "../../mvcc/index.ts";
import type { Wal, Work } from "../../wal/index.ts";
import { ClusterState } from "../cluster/cluster-state.ts";
import type { Recovery } from "../cluster/history.ts";
import { firstMembership } from "../options.ts";
import { encodeSnapshotRef, FIRST_ENGINE } from "../snapshots/snapshot-ref.ts";

/** The log position that represents the backup. The first election begins the next term. */
export const RESTORED = { index: 1, term: 1 } as const;

/** Returns the record that a restore leaves for the first leader. `origin` is undefined if the backup has none. */
export function recoveryOfRestore(
  origin: BackupOrigin | undefined,
  { bump, token }: { readonly bump: number; readonly token: string },
): Recovery {
  const source = { clusterId: origin?.clusterId, historyId: origin?.historyId, token };
  return { bump, parent: origin?.historyId, parentBeganAtMs: origin?.historyTime, source };
}

/**
 * Commits a restored store, which must be in FIRST_ENGINE, and returns the disk work that writes the initial snapshot
 * to a new log. The caller must make the store durable before it performs that work.
 */
export function beginRestoredLog(
  store: Store,
  wal: Wal,
  { firstMembers, recovery }: { readonly firstMembers: readonly MemberAttributes[]; readonly recovery: Recovery },
): Work | undefined {
  const { index, term } = RESTORED;
  const membership = firstMembership(firstMembers);
  ClusterState.of(store).prepareRecovery(recovery);
  store.commit(index);
  const snapshot: Snapshot = {
    lastIncludedIndex: index,
    lastIncludedTerm: term,
    membership,
    state: encodeSnapshotRef({ engine: FIRST_ENGINE, appliedIndex: index }),
  };
  const hardState: HardState = { currentTerm: term, votedFor: undefined, commitIndex: index };
  return wal.append([{ snapshot, entries: [], hardState }]);
}
