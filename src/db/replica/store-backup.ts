// Creates a backup of a store, together with the state that the replica's other parts keep in that store.
import { AuthState, authBucketsOf } from "../auth/index.ts";
import type { Backup, BackupSource, BackupTime, Store } from "../mvcc/index.ts";
import { ClusterState } from "./cluster/cluster-state.ts";

/** The part of a backup's source that a member keeps outside its store. What the store says takes precedence. */
export type BackupCluster = Omit<BackupSource, "historyId" | "historyTime" | "rootHistory">;

/** Streams a store that has no uncommitted changes, with its users. If `cluster` is given, the file records it. */
export function backupOfStore(store: Store, cluster?: BackupCluster, time?: BackupTime): Backup {
  const { historyId, history, origin } = ClusterState.of(store);
  const source = cluster && {
    ...cluster,
    historyId,
    historyTime: history?.beganAtMs,
    restoredHistory: origin?.source?.historyId ?? cluster.restoredHistory,
    rootHistory: origin?.root,
  };
  return store.backup(authBucketsOf(new AuthState(store)), source, time);
}
