// The bucket in which a backup records where and when it was taken. etcd ignores the bucket, a restore does not copy
// it, and readers ignore rows that they don't know. All numbers are written in decimal digits.

import { BoltError, BoltFile, type ReadFile } from "./bolt/reader.ts";
import type { BucketRows } from "./bolt/writer.ts";
import { bytesOf, textOf } from "./bytes.ts";
import type { Row } from "./storage/engine.ts";

const ORIGIN_BUCKET = "keelson";

/** The cluster that writes a backup. Backups of earlier releases have only `clusterId`. */
export interface BackupSource {
  readonly clusterId: bigint;
  /** Distinguishes clusters that were bootstrapped with the same flags. See db/replica/cluster/history.ts. */
  readonly historyId?: bigint | undefined;
  /** The Unix time in ms at which that history began. */
  readonly historyTime?: number | undefined;
  /** Changes with --force-new-cluster, and when all voters have moved. See db/join/epoch.ts. */
  readonly epoch?: bigint | undefined;
  /** Set if the cluster was restored from a backup: the history ID in that backup, or "unknown" if it had none. */
  readonly restoredHistory?: bigint | "unknown" | undefined;
  /** Set if the cluster was forced: its history ID before the first forcing since its bootstrap or restore. */
  readonly rootHistory?: bigint | undefined;
}

/** The cluster that wrote a backup, and its revision at that moment. */
export interface BackupOrigin extends BackupSource {
  readonly revision: number;
}

/** The time of a backup on the cluster's clock, which expires keys with a TTL, and as Unix time in ms. */
export interface BackupTime {
  readonly clusterMs: number;
  readonly wallMs: number;
}

export function originBucket(origin: BackupOrigin, time: BackupTime | undefined): BucketRows {
  const { clusterId, epoch, historyId, historyTime, restoredHistory, revision, rootHistory } = origin;
  const times = { timeOfCluster: time?.clusterMs, timeOfWall: time?.wallMs };
  // The rows of a bucket must be sorted by name.
  const rows = Object.entries({
    clusterId,
    epoch,
    historyId,
    historyTime,
    restoredHistory,
    revision,
    rootHistory,
    ...times,
  })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]): Row => [bytesOf(name), bytesOf(`${value}`)]);
  return { name: ORIGIN_BUCKET, rows };
}

/**
 * Returns the cluster and revision from which a backup was taken. Returns undefined if it was written by etcd or by a
 * release before 0.3.0. Throws BoltError if the file is corrupt.
 */
export function originIn(read: ReadFile): BackupOrigin | undefined {
  const rows = originRows(new BoltFile(read));
  if (rows.size === 0) return undefined;
  const required = (name: string): bigint => {
    const digits = rows.get(name) ?? "";
    if (!/^\d+$/.test(digits)) throw new BoltError("the record of its source cluster is corrupt");
    return BigInt(digits);
  };
  const optional = (name: string): bigint | undefined => (rows.has(name) ? required(name) : undefined);
  return {
    clusterId: required("clusterId"),
    historyId: optional("historyId"),
    historyTime: rows.has("historyTime") ? Number(required("historyTime")) : undefined,
    epoch: optional("epoch"),
    restoredHistory: rows.get("restoredHistory") === "unknown" ? "unknown" : optional("restoredHistory"),
    revision: Number(required("revision")),
    rootHistory: optional("rootHistory"),
  };
}

/**
 * Returns the time at which a backup was taken. Returns undefined if the backup has no expiring keys, or was written by
 * etcd or by a release before 0.4.0. Throws BoltError if the file is corrupt.
 */
export function timeIn(file: BoltFile): BackupTime | undefined {
  const rows = originRows(file);
  const clusterMs = rows.get("timeOfCluster");
  const wallMs = rows.get("timeOfWall");
  if (clusterMs === undefined) return undefined;
  // A number with up to 15 digits is a safe integer.
  if (![clusterMs, wallMs].every((text) => /^\d{1,15}$/.test(text ?? "")))
    throw new BoltError("its timestamp is corrupt");
  return { clusterMs: Number(clusterMs), wallMs: Number(wallMs) };
}

/**
 * Whether etcd has written the file, which then has etcd's applied index. If etcd was restored from one of our backups,
 * it keeps our additional buckets without updating them, so they are stale.
 */
export function isWrittenByEtcd(file: BoltFile): boolean {
  return [...file.rows("meta")].some(([name]) => textOf(name) === "consistent_index");
}

function originRows(file: BoltFile): ReadonlyMap<string, string> {
  const rows = isWrittenByEtcd(file) ? [] : [...file.rows(ORIGIN_BUCKET)];
  return new Map(rows.map(([key, value]) => [textOf(key), textOf(value)]));
}
