// Backups in etcd's snapshot format, a bbolt file. etcd's tools can read ours, and we can restore etcd's.

import { isWrittenByEtcd } from "./backup-origin.ts";
import { COMPACTION_NAMES, compactionsIn, requireCountable } from "./backup-revisions.ts";
import { PAGE_BYTES } from "./bolt/pages.ts";
import { BoltFile, type ReadFile } from "./bolt/reader.ts";
import { type BucketRows, boltPages, writeBolt } from "./bolt/writer.ts";
import { bytesOf } from "./bytes.ts";
import { decodeKeyValue } from "./key-value.ts";
import { decodeLease, encodeLease } from "./lease-record.ts";
import { revisionKey, revisionOf } from "./revision.ts";
import { COMMIT_BYTES, type Engine, type EngineView, type Row, type Write } from "./storage/engine.ts";
import { encodeNumber, readNumber } from "./store-state.ts";

/**
 * The buckets of every backup. "key" and "lease" hold the same rows as the store's tables of those names. "meta" holds
 * only the compaction revisions, in etcd's encoding.
 */
const BUCKETS = ["key", "lease", "meta"];

/**
 * A second copy of the leases that includes the deadlines of key leases (leases granted by a put with a TTL). It is
 * written only if there are key leases. The "lease" bucket omits the deadlines, because etcd and earlier releases do
 * not know that field, and would keep a stale deadline when they renew the lease or attach keys to it.
 */
const DEADLINES_BUCKET = "leaseDeadlines";
/** Upper bounds on the size of a row, for computing the file's size in advance. */
const LEASE_ROW_BYTES_MAX = 48;
const META_ROW_BYTES_MAX = 64;

/** A file as a stream of chunks. */
export interface Backup {
  readonly totalBytes: number;
  readonly chunks: Generator<Uint8Array, void, undefined>;
}

/**
 * Streams the store in `view` as a backup file, after the buckets in `others`. Closes the view at the end, even if
 * iteration stops early.
 *
 * The file size is computed in advance from the store's number of `rows` and their total `sizeBytes`. `leases` is the
 * number of rows in DEADLINES_BUCKET: pass the number of all leases if there are key leases, or 0 to omit the bucket.
 */
export function backupOf(
  view: EngineView,
  { rows, sizeBytes, leases = 0 }: { readonly rows: number; readonly sizeBytes: number; readonly leases?: number },
  others: readonly BucketRows[] = [],
): Backup {
  // `sizeBytes` counts our "meta" rows, but etcd's are written instead, and may be a few bytes longer.
  const metaBytes = COMPACTION_NAMES.length * META_ROW_BYTES_MAX;
  const otherRows = others.flatMap((bucket) => [...bucket.rows]);
  const otherBytes = otherRows.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  const hasDeadlines = leases > 0;
  const pages = boltPages({
    buckets: BUCKETS.length + others.length + (hasDeadlines ? 1 : 0),
    rows: rows + COMPACTION_NAMES.length + otherRows.length + leases,
    sizeBytes: sizeBytes + metaBytes + otherBytes + leases * LEASE_ROW_BYTES_MAX,
  });
  const buckets = bucketsOf(view, others, { hasDeadlines });
  return { totalBytes: pages * PAGE_BYTES, chunks: closing(view, writeBolt(buckets, { pages })) };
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
  const meta: Row[] = [];
  for (const name of COMPACTION_NAMES) {
    const main = readNumber(view, name);
    if (main !== undefined) meta.push([bytesOf(name), revisionKey({ main, sub: 0 })]);
  }
  yield { name: "meta", rows: meta };
}

function* withoutDeadlines(leases: Iterable<Row>): Generator<Row, void, undefined> {
  for (const [key, record] of leases) {
    const { deadlineMs, ...lease } = decodeLease(record);
    yield [key, deadlineMs === undefined ? record : encodeLease(lease)];
  }
}

/**
 * Returns the name of the bucket to restore the leases from: DEADLINES_BUCKET if it exists and is current, otherwise
 * "lease".
 */
function leaseBucketOf(file: BoltFile): string {
  const [firstDeadlineRow] = file.rows(DEADLINES_BUCKET);
  return firstDeadlineRow === undefined || isWrittenByEtcd(file) ? "lease" : DEADLINES_BUCKET;
}

/** Fills a new engine from a backup, and yields after each commit. See `commitsIn`. */
export function* restoreBackup(engine: Engine, read: ReadFile): Generator<void, void, undefined> {
  for (const writes of commitsIn(new BoltFile(read))) {
    engine.commit(writes);
    yield;
  }
}

/**
 * Yields the commits that fill a new engine from a Keelson or etcd backup. Members and alarms are skipped, and
 * db/auth/backup.ts restores the users. Throws BoltError if the file is corrupt or its revisions are too high.
 */
export function* commitsIn(file: BoltFile): Generator<readonly Write[], void, undefined> {
  let writes: Write[] = [];
  let bytes = 0;
  let revision = 1; // that of an empty store; the "key" rows are in revision order, so the last has the highest
  for (const table of ["lease", "key"] as const) {
    for (const [key, value] of file.rows(table === "lease" ? leaseBucketOf(file) : table)) {
      if (table === "key") revision = checkedRevision(key, value);
      if (value.length === 0) continue; // etcd's own --bump-revision adds an empty record, only for its revision
      writes.push({ table, key, value });
      bytes += key.length + value.length;
      if (bytes < COMMIT_BYTES) continue;
      yield writes;
      writes = [];
      bytes = 0;
    }
  }
  for (const [name, main] of compactionsIn(file)) {
    revision = Math.max(revision, main); // the last change may be a deletion whose record was compacted
    writes.push({ table: "meta", key: name, value: encodeNumber(main) });
  }
  writes.push({ table: "meta", key: bytesOf("revision"), value: encodeNumber(revision) });
  yield writes;
}

/** Returns the revision that `restoreBackup` would give the store. Reads and validates every key in the same way. */
export function revisionIn(file: BoltFile): number {
  let revision = 1; // that of an empty store; the "key" rows are in revision order, so the last has the highest
  for (const [key, value] of file.rows("key")) revision = checkedRevision(key, value);
  for (const [, compacted] of compactionsIn(file)) revision = Math.max(revision, compacted);
  return revision;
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
