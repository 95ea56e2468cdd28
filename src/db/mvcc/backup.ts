// Backups in etcd's snapshot format, a bbolt file. etcd's tools can read ours, and we can restore etcd's.

import { PAGE_BYTES } from "./bolt/pages.ts";
import { BoltError, BoltFile, type ReadFile } from "./bolt/reader.ts";
import { type BucketRows, boltPages, writeBolt } from "./bolt/writer.ts";
import { bytesOf, compareBytes, textOf } from "./bytes.ts";
import { decodeKeyValue } from "./key-value.ts";
import { decodeLease, encodeLease } from "./lease-record.ts";
import { RESTORED_REVISION_MAX, revisionKey, revisionOf } from "./revision.ts";
import type { Engine, EngineView, Row, Write } from "./storage/engine.ts";
import { encodeNumber, readNumber, type StoreNumber } from "./store-state.ts";

/** The buckets "key" and "lease" have the rows of our tables. "meta" has different rows, in a different encoding. */
const BUCKETS = ["key", "lease", "meta"];
/** The numbers in "meta" that etcd encodes as revision keys. */
const REVISIONS: readonly StoreNumber[] = ["finishedCompactRev", "scheduledCompactRev"];
/** A restore commits after this many bytes. */
const COMMIT_BYTES = 4 * 1024 * 1024;

/** A bucket that etcd doesn't have, and ignores. No store is filled from it. */
const ORIGIN_BUCKET = "keelson";

/**
 * The leases with their deadlines, if some are key leases. In "lease", all are ordinary: etcd and earlier releases would
 * keep a deadline that they don't know, while they renew the lease or attach keys to it.
 */
const DEADLINES_BUCKET = "leaseDeadlines";
const LEASE_ROW_BYTES_MAX = 48;

/** The cluster that wrote a backup, and its revision at that moment. */
export interface BackupOrigin {
  readonly clusterId: bigint;
  readonly revision: number;
}

/** One moment by the cluster's clock, on which keys with a TTL expire, and by the wall clock (ms since 1970). */
export interface BackupTime {
  readonly clusterMs: number;
  readonly wallMs: number;
}

/** A file as a stream of chunks. */
export interface Backup {
  readonly totalBytes: number;
  readonly chunks: Generator<Uint8Array, void, undefined>;
}

/**
 * Streams the store in `view`, which has `rows` rows of `sizeBytes` in total. Closes the view at the end, even if
 * iteration stops early. `leases`: their number if some are key leases, and otherwise 0.
 */
export function backupOf(
  view: EngineView,
  { rows, sizeBytes, leases = 0 }: { readonly rows: number; readonly sizeBytes: number; readonly leases?: number },
  others: readonly BucketRows[] = [],
): Backup {
  // `sizeBytes` counts our "meta" rows, but etcd's are written instead, and may be a few bytes longer.
  const metaBytes = REVISIONS.length * 64;
  const otherRows = others.flatMap((bucket) => [...bucket.rows]);
  const otherBytes = otherRows.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  const pages = boltPages({
    buckets: BUCKETS.length + others.length + Math.sign(leases),
    rows: rows + REVISIONS.length + otherRows.length + leases,
    sizeBytes: sizeBytes + metaBytes + otherBytes + leases * LEASE_ROW_BYTES_MAX,
  });
  const buckets = bucketsOf(view, others, { hasDeadlines: leases > 0 });
  return { totalBytes: pages * PAGE_BYTES, chunks: closing(view, writeBolt(buckets, { pages })) };
}

/** The bucket that records a backup's origin and time, in decimal digits. */
export function originBucket({ clusterId, revision }: BackupOrigin, time: BackupTime | undefined): BucketRows {
  const row = (name: string, value: bigint | number): Row => [bytesOf(name), bytesOf(`${value}`)];
  const times = time === undefined ? [] : [row("timeOfCluster", time.clusterMs), row("timeOfWall", time.wallMs)];
  return { name: ORIGIN_BUCKET, rows: [row("clusterId", clusterId), row("revision", revision), ...times] };
}

/** Undefined for a backup without keys that expire, of etcd, or of a release before 0.4.0. Throws BoltError. */
export function timeIn(file: BoltFile): BackupTime | undefined {
  const rows = originRows(file);
  const [clusterMs, wallMs] = [rows.get("timeOfCluster"), rows.get("timeOfWall")];
  if (clusterMs === undefined || leaseBucketOf(file) !== DEADLINES_BUCKET) return undefined;
  if (![clusterMs, wallMs].every((text) => /^\d{1,15}$/.test(text ?? ""))) throw new BoltError("its time is damaged");
  return { clusterMs: Number(clusterMs), wallMs: Number(wallMs) };
}

function originRows(file: BoltFile): ReadonlyMap<string, string> {
  return new Map([...file.rows(ORIGIN_BUCKET)].map(([key, value]) => [textOf(key), textOf(value)]));
}

/** Undefined for a backup of etcd, or of a release before 0.3.0. Throws BoltError if the file is damaged. */
export function originIn(read: ReadFile): BackupOrigin | undefined {
  const rows = originRows(new BoltFile(read));
  if (rows.size === 0) return undefined;
  const [clusterId = "", revision = ""] = [rows.get("clusterId"), rows.get("revision")];
  if (![clusterId, revision].every((text) => /^\d+$/.test(text))) throw new BoltError("its origin is damaged");
  return { clusterId: BigInt(clusterId), revision: Number(revision) };
}

function* closing(view: EngineView, chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  try {
    yield* chunks;
  } finally {
    view.close();
  }
}

function* bucketsOf(
  view: EngineView,
  others: readonly BucketRows[],
  { hasDeadlines }: { readonly hasDeadlines: boolean },
): Generator<BucketRows, void, undefined> {
  yield* others;
  yield { name: "key", rows: view.range("key", {}) };
  yield { name: "lease", rows: withoutDeadlines(view.range("lease", {})) };
  if (hasDeadlines) yield { name: DEADLINES_BUCKET, rows: view.range("lease", {}) };
  const meta = REVISIONS.flatMap((name): readonly Row[] => {
    const main = readNumber(view, name);
    return main === undefined ? [] : [[bytesOf(name), revisionKey({ main, sub: 0 })]];
  });
  yield { name: "meta", rows: meta };
}

function* withoutDeadlines(leases: Iterable<Row>): Generator<Row, void, undefined> {
  for (const [key, record] of leases) {
    const { deadlineMs, ...lease } = decodeLease(record);
    yield [key, deadlineMs === undefined ? record : encodeLease(lease)];
  }
}

/** etcd keeps unknown buckets. Once it has used the file, which its applied index shows, the deadlines are outdated. */
function leaseBucketOf(file: BoltFile): string {
  const [first] = file.rows(DEADLINES_BUCKET);
  const isFromEtcd = [...file.rows("meta")].some(([name]) => textOf(name) === "consistent_index");
  return first === undefined || isFromEtcd ? "lease" : DEADLINES_BUCKET;
}

/**
 * Fills a new engine from a backup, ours or etcd's, in steps of a few MiB. Members and alarms are skipped, and
 * db/auth/backup.ts restores the users. Throws BoltError if it is damaged, or if its revisions are too high.
 */
export function* restoreBackup(engine: Engine, read: ReadFile): Generator<void, void, undefined> {
  const file = new BoltFile(read);
  let [writes, bytes, revision] = [[] as Write[], 0, 1];
  for (const table of ["lease", "key"] as const) {
    for (const [key, value] of file.rows(table === "lease" ? leaseBucketOf(file) : table)) {
      if (table === "key") revision = checkedRevision(key, value);
      if (value.length === 0) continue; // etcd's own --bump-revision adds a record without a key
      writes.push({ table, key, value });
      bytes += key.length + value.length;
      if (bytes < COMMIT_BYTES) continue;
      engine.commit(writes);
      [writes, bytes] = [[], 0];
      yield;
    }
  }
  for (const [name, main] of compactionsIn(file)) {
    revision = Math.max(revision, main); // the last change may be a deletion whose record was compacted
    writes.push({ table: "meta", key: name, value: encodeNumber(main) });
  }
  writes.push({ table: "meta", key: bytesOf("revision"), value: encodeNumber(revision) });
  engine.commit(writes);
}

/** The revision that `restoreBackup` would give the store, and its errors. Reads every key. */
export function revisionIn(file: BoltFile): number {
  let revision = 1;
  for (const [key, value] of file.rows("key")) revision = checkedRevision(key, value);
  return Math.max(revision, ...Array.from(compactionsIn(file), ([, main]) => main));
}

/** The rows of "meta" that are in REVISIONS. */
function* compactionsIn(file: BoltFile): Generator<readonly [name: Uint8Array, revision: number], void, undefined> {
  for (const [name, value] of file.rows("meta")) {
    if (!REVISIONS.some((one) => compareBytes(bytesOf(one), name) === 0)) continue;
    const { main } = revisionOf(value);
    requireCountable("revision", main);
    yield [name, main];
  }
}

/** The main revision of a row of the table "key". Throws BoltError if one of its numbers is too high. */
function checkedRevision(key: Uint8Array, record: Uint8Array): number {
  const { main, sub } = revisionOf(key);
  requireCountable("revision", Math.max(main, sub));
  const { createRevision, modRevision, version } = decodeKeyValue(record);
  requireCountable("revision", Math.max(createRevision, modRevision));
  requireCountable("version of a key", version);
  return main;
}

/** Throws BoltError if a counter of a backup leaves no room below 2^53. etcd counts with 63 bits. */
export function requireCountable(what: string, value: number): void {
  if (value <= RESTORED_REVISION_MAX) return;
  const fault = `it has a ${what} above the limit of ${RESTORED_REVISION_MAX}`;
  throw new BoltError(`${fault}; copy the keys with etcdctl make-mirror instead`);
}
