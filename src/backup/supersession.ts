// The rule that decides when a new backup makes an older one unnecessary. Every replacement and deletion follows it.
//
// Problem: a cluster loses all its disks, and an empty cluster is bootstrapped in its place. If only age counted, the
// next scheduled backup would displace the last copy of the data.
//
// Idea: a backup supersedes only backups of the same history, up to its own revision. The cluster ID alone does not
// identify a history:
//
// - A cluster that is recreated with the same flags gets the same ID, but another history ID.
// - --force-new-cluster changes the epoch. The forced member may lack writes of the last backup.
// - Backups of earlier releases record neither. An upgrade can't be told from a replacement, so the last one stays.
// - etcd's snapshots record no origin at all. They count as one history, so that only their revisions are compared.
import type { BackupOrigin } from "../db/mvcc/inspect/index.ts";

/** The properties of a backup that the rule depends on. */
export interface BackupSummary {
  readonly origin: BackupOrigin | "unknown" | "damaged";
  /** The revision of a backup of unknown origin, if it can be read. */
  readonly revision?: number | undefined;
  /** Set if the member could not confirm that it had every acknowledged write. */
  readonly isUnconfirmed?: boolean;
}

/** Whether `older` may be replaced or deleted because of `newer`. */
export function supersedes(newer: BackupSummary, older: BackupSummary): boolean {
  if (newer.isUnconfirmed && !older.isUnconfirmed) return false;
  return isSameHistory(newer, older) && revisionOf(newer) >= revisionOf(older);
}

/**
 * Whether the revision has fallen between two backups, as it does when a disk is rolled back. The cluster then uses the
 * lost revisions for other writes, so no later backup supersedes `older`, however high its revision is. The caller must
 * remember this. An unconfirmed backup is no evidence, because its member may only lag behind.
 */
export function isRollback(newer: BackupSummary, older: BackupSummary): boolean {
  return !newer.isUnconfirmed && isSameHistory(newer, older) && revisionOf(newer) < revisionOf(older);
}

/** A damaged backup belongs to no history. */
export function isSameHistory({ origin: one }: BackupSummary, { origin: other }: BackupSummary): boolean {
  if (typeof one === "string" || typeof other === "string") return one === "unknown" && other === "unknown";
  return one.clusterId === other.clusterId && one.historyId === other.historyId && one.epoch === other.epoch;
}

/** Returns a text such as "cluster 3f2a, at revision 31". */
export function describeBackup({ origin, revision }: BackupSummary): string {
  if (typeof origin !== "string") return `cluster ${origin.clusterId.toString(16)}, at revision ${origin.revision}`;
  return revision === undefined ? "an unknown cluster" : `an unknown cluster, at revision ${revision}`;
}

/** Returns 0 if the revision can't be read. */
export function revisionOf({ origin, revision = 0 }: BackupSummary): number {
  return typeof origin === "string" ? revision : origin.revision;
}
