// The parts of a store, their recovery from the engine, and the store's numbers in the table "meta".

import { assert, MessageReader, MessageWriter, type Steps, unshared } from "../../base/index.ts";
import { isBar } from "./barred-ids.ts";
import { bytesOf, type KeyText, NO_BYTES, textOf } from "./bytes.ts";
import { IndexLoader } from "./index-loader.ts";
import type { Dropped, Version } from "./key-history.ts";
import { HISTORY_BYTES, type KeyIndex } from "./key-index.ts";
import { decodeKeyValue, lengthOfKeyValue, type StoredKeyValue } from "./key-value.ts";
import { decodeLease } from "./lease-record.ts";
import { ATTACHED_KEY_BYTES, BAR_BYTES, KEY_LEASE_BYTES, LEASE_BYTES, Lessor } from "./lessor.ts";
import type { PendingHash } from "./pending-hash.ts";
import { RangeCounts } from "./range-counts.ts";
import { isTombstone, revisionKey, revisionOf } from "./revision.ts";
import { StepBudget } from "./step-budget.ts";
import type { Engine, EngineReader, Row, Write } from "./storage/engine.ts";
import { RecordCache } from "./storage/record-cache.ts";
import { WriteBuffer } from "./storage/write-buffer.ts";

/** The parts of a store. Everything in it follows from the rows of the engine with those of the buffer on top. */
export interface StoreState {
  readonly buffer: WriteBuffer;
  readonly index: KeyIndex;
  readonly counts: RangeCounts;
  readonly records: RecordCache;
  readonly lessor: Lessor;
  /** The revision of the last transaction that changed something; 1 in a new store. Never decreases. */
  revision: number;
  /** Reads below it are refused; -1 before the first compaction. Invariant: compactRevision <= revision. */
  compactRevision: number;
  /** The revision of the last finished scan, or -1. Invariant: finishedCompactRevision <= compactRevision. */
  finishedCompactRevision: number;
  /** The current scan. Defined exactly while finishedCompactRevision < compactRevision. */
  compaction: CompactionScan | undefined;
  /** Hashes that are waiting for a scan to finish. */
  pendingHashes: PendingHash[];
  /** Reads in progress. Compaction keeps the records that they need. */
  readonly openReads: Set<{ readonly at: number }>;
  /** Another store replaces it: index and lessor are empty, and the engine may be gone. */
  isReplaced: boolean;
}

/** One pass of compaction over all keys; see compaction.ts. */
interface CompactionScan {
  readonly revision: number;
  /** The key to continue from; undefined after the last key. */
  readonly from: KeyText | undefined;
  /** Revisions that have left the index, but whose records aren't deleted yet. */
  readonly dropped: Dropped[];
}

/** Returns a scan that has visited no key yet. */
export function newScan(revision: number): CompactionScan {
  return { revision, from: "", dropped: [] };
}

/** The store's own values in the table "meta". */
export type StoreNumber =
  | "revision"
  | "scheduledCompactRev"
  | "finishedCompactRev"
  | "consistent_index"
  | "clusterTimeMs";

export const WRONG_CHECKSUM = "the checksum of its rows is wrong: they are not those that were written";

/** Memory of each revision of a key. */
const REVISION_BYTES = 48;
/** The rows that one step of `openingState` reads: about 1 ms. */
export const ROWS_PER_STEP = 500;
/** A larger row counts as several. */
const ROW_BYTES = 4096;
/**
 * The rows deleted per commit. It is large because a read-only engine keeps all commits in memory, and searches each of
 * them for every row.
 */
const COMMIT_ROWS = 20_000;

/**
 * Builds the state from what the engine holds, reading every row once, in short steps. Nothing may be committed to it
 * meanwhile. Throws if the checksum of the rows is wrong. Undefined: the state needs more than `memoryBytesMax`.
 */
export function* openingState(engine: Engine, memoryBytesMax: number): Steps<StoreState | undefined> {
  const buffer = new WriteBuffer(engine);
  const loader = new IndexLoader();
  const lessor = new Lessor(buffer);
  const leaseOf = new Map<KeyText, bigint>();
  let revision = 1;
  const budget = new StepBudget(ROWS_PER_STEP);
  const isTooLarge = (): boolean =>
    memoryBytesOf({ index: loader, lessor, buffer }) + leaseOf.size * ATTACHED_KEY_BYTES > memoryBytesMax;
  /** Rows that were written ahead of a commit that never completed. The log still has their command. */
  const ahead: Write[] = [];
  // Use a view: the engine may be defragmented, and switch files, between two steps.
  const view = engine.view();
  try {
    for (const row of view.range("meta", {})) {
      buffer.restored("meta", row);
      lessor.barred.restore(row);
      if (budget.spend(1)) yield;
    }
    const committed = readNumber(view, "revision") ?? 1;
    for (const row of view.range("lease", {})) {
      buffer.restored("lease", row);
      lessor.restore(row[1]);
      if (isTooLarge()) return undefined;
      if (budget.spend(1)) yield;
    }
    for (const row of view.range("key", {})) {
      const at = revisionOf(row[0]);
      if (at.main > committed) {
        ahead.push({ table: "key", key: row[0], value: undefined });
        if (budget.spend(costOf(row))) yield;
        continue;
      }
      buffer.restored("key", row);
      const kv = decodeKeyValue(row[1]);
      const tombstone = isTombstone(row[0]);
      const put = { created: kv.createRevision, version: kv.version, recordBytes: lengthOfKeyValue(kv) };
      const key = loader.restore(textOf(kv.key), at, tombstone ? "tombstone" : put);
      if (tombstone || kv.lease === 0n) leaseOf.delete(key);
      else leaseOf.set(key, kv.lease);
      revision = at.main;
      if (isTooLarge()) return undefined;
      if (loader.splitIfFull()) yield;
      if (budget.spend(costOf(row))) yield;
    }
  } finally {
    view.close();
  }
  requireChecksum(buffer); // first, so that a refused store stays as it was
  for (let from = 0; from < ahead.length; from += COMMIT_ROWS) {
    engine.commit(ahead.slice(from, from + COMMIT_ROWS));
    yield;
  }
  const index = yield* loader.building();
  for (const [key, id] of leaseOf) {
    lessor.restoreKey(key, id);
    if (!budget.spend(1)) continue;
    lessor.reveal(); // otherwise it would keep a second entry for every key
    yield;
  }
  lessor.reveal();
  lessor.keyLeases.noteTime(readNumber(buffer, "clusterTimeMs") ?? 0);
  for (const lease of lessor.keyLeases.all()) {
    if (lease.key === undefined) lessor.keyLeases.markOrphan(lease);
    if (budget.spend(1)) yield;
  }
  const scheduled = readNumber(buffer, "scheduledCompactRev") ?? -1;
  const finished = readNumber(buffer, "finishedCompactRev") ?? -1;
  const saved = readNumber(buffer, "revision") ?? 1;
  assert(saved >= revision && saved >= scheduled, "the store's revision is not below that of its records");
  const compaction = scheduled > finished ? newScan(scheduled) : undefined;
  const records = new RecordCache();
  const state = { buffer, index, records, lessor, revision: saved, compactRevision: scheduled, compaction };
  return {
    ...state,
    finishedCompactRevision: Math.min(finished, scheduled),
    pendingHashes: [],
    counts: new RangeCounts(index),
    openReads: new Set(),
    isReplaced: false,
  };
}

/** The estimated memory of keys, revisions and leases. */
export function memoryBytesOf({
  index,
  lessor,
  buffer,
}: Pick<StoreState, "lessor" | "buffer"> & { readonly index: KeyIndex | IndexLoader }): number {
  return index.memoryBytes + lessor.memoryBytes + buffer.rows * REVISION_BYTES;
}

/**
 * Checks the rows as `openingState` does, but keeps none in memory. Returns an upper bound of the state's
 * `memoryBytesOf`: a key that was created several times, or has several revisions with a lease, is counted more than
 * once.
 */
export function* measuringState(engine: Engine): Steps<number> {
  const buffer = new WriteBuffer(engine);
  const budget = new StepBudget(ROWS_PER_STEP);
  let bytes = 0;
  const view = engine.view();
  try {
    for (const row of view.range("meta", {})) {
      buffer.restored("meta", row);
      if (isBar(row)) bytes += BAR_BYTES;
      if (budget.spend(1)) yield;
    }
    for (const row of view.range("lease", {})) {
      buffer.restored("lease", row);
      bytes += decodeLease(row[1]).deadlineMs === undefined ? LEASE_BYTES : KEY_LEASE_BYTES;
      if (budget.spend(1)) yield;
    }
    const compacted = readNumber(view, "scheduledCompactRev") ?? -1;
    const to = revisionKey({ main: (readNumber(view, "revision") ?? 1) + 1, sub: 0 });
    for (const row of view.range("key", { to })) {
      buffer.restored("key", row);
      const { key, version, lease } = decodeKeyValue(row[1]);
      // The oldest record of a key either created it, or is all that a compaction has left of its past.
      if (version === 1 || revisionOf(row[0]).main <= compacted) bytes += key.length + HISTORY_BYTES;
      if (lease !== 0n) bytes += ATTACHED_KEY_BYTES;
      if (budget.spend(costOf(row))) yield;
    }
  } finally {
    view.close();
  }
  requireChecksum(buffer);
  return bytes + buffer.rows * REVISION_BYTES;
}

/** The share of a step that reading this row takes, in small rows. */
export function costOf([, value]: Row): number {
  return Math.max(1, value.length / ROW_BYTES);
}

function requireChecksum(buffer: WriteBuffer): void {
  const { checksum, committedChecksum = checksum } = buffer;
  if (checksum !== committedChecksum) throw new Error(WRONG_CHECKSUM);
}

/** The record of a version that the index knows. */
export function fetch({ buffer, records }: StoreState, version: Version): StoredKeyValue {
  const cached = records.get(version);
  if (cached !== undefined) return cached;
  const kv = decodeKeyValue(unshared(recordOf(buffer, version)));
  records.set(version, kv);
  return kv;
}

/** The same past the cache. The record shares its memory with others, so it must not be kept for long. */
export function fetchUncached({ buffer }: StoreState, version: Version): StoredKeyValue {
  return decodeKeyValue(recordOf(buffer, version));
}

function recordOf(buffer: WriteBuffer, version: Version): Uint8Array {
  const record = buffer.get("key", revisionKey(version));
  assert(record !== undefined, "every revision in the index has its record");
  return record;
}

/** The same without the value, from memory. Undefined for an older version, whose lease only its record has. */
export function newestKey(state: StoreState, found: Version): StoredKeyValue | undefined {
  if (!state.index.isNewest(found)) return undefined;
  const { key, createRevision, main: modRevision, version } = found;
  const lease = state.lessor.leaseOf(key);
  return { key: bytesOf(key), value: NO_BYTES, createRevision, modRevision, version, lease };
}

export function readNumber(rows: EngineReader, name: StoreNumber): number | undefined {
  const record = rows.get("meta", bytesOf(name));
  if (record === undefined) return undefined;
  const reader = new MessageReader(record);
  return reader.next() === 1 ? reader.number() : 0;
}

export function writeNumber(buffer: WriteBuffer, name: StoreNumber, value: number): void {
  buffer.put("meta", bytesOf(name), encodeNumber(value));
}

export function encodeNumber(value: number): Uint8Array {
  const writer = new MessageWriter(new Uint8Array(MessageWriter.numberLength(value)));
  writer.number(1, value);
  return writer.finish();
}
