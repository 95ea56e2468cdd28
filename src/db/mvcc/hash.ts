// Hashes by which members compare their stores.
//
// The periodic comparison uses the store's running checksum, and does not reread the files. Corruption of a file is
// therefore detected only at the next startup.
import { concatBytes, crc32c, type Steps } from "../../base/index.ts";
import { bytesOf, NO_BYTES, textOf } from "./bytes.ts";
import { continueCompaction, isCompactionHeld } from "./compaction.ts";
import { keyInterval } from "./key-index.ts";
import { decodeKeyValue } from "./key-value.ts";
import { type DeferredHash, PendingHash } from "./pending-hash.ts";
import { type Refused, refuse } from "./requests.ts";
import { revisionKey, revisionOf } from "./revision.ts";
import { COST, type StepBudget } from "./step-budget.ts";
import type { Row } from "./storage/engine.ts";
import type { StoreNumber, StoreState } from "./store-state.ts";

/** The result of etcd's HashKV. Two members' hashes are comparable if both of the revisions match. */
export interface HashKv {
  readonly hash: number;
  readonly compactRevision: number;
  /** The last revision that was hashed. */
  readonly hashRevision: number;
}

/** As a start, "\0" is the lowest possible key. As an end, it is etcd's notation for "no upper bound". */
const EVERY_KEY = keyInterval(bytesOf("\0"), bytesOf("\0"));
/** The number of keys to visit between two checks of the step budget. */
const VISITED_KEYS = 1000;

/**
 * Computes etcd's HashKV in steps: a CRC-32C over the bucket name and all records up to `revision` (0 means the current
 * revision). A record at or below the compaction revision is included only if it is visible at `revision`.
 *
 * At exactly the compaction revision, this hashes the data that remains. etcd instead returns a saved hash of the data
 * before that compaction, with the previous `compact_revision`, and still does so after a later compaction.
 */
export function* hashKv(state: StoreState, revision: number, budget: StepBudget): Steps<HashKv | Refused> {
  const { compactRevision } = state;
  if (revision > 0 && revision < compactRevision) return refuse("compacted");
  if (revision > state.revision) return refuse("future-revision");
  const hashRevision = revision > 0 ? revision : state.revision;
  const reading = { at: compactRevision }; // holds back later compactions while the records are read
  state.openReads.add(reading);
  try {
    // If no key exists at hashRevision, etcd includes everything that was visible at the compaction revision.
    const seenAt = (yield* isAnyAlive(state, hashRevision, budget)) ? hashRevision : compactRevision;
    const hash = yield* hashRecords(state, { hashRevision, compactRevision, seenAt }, budget);
    if (typeof hash !== "number") return hash; // a refusal
    return { hash, compactRevision, hashRevision };
  } finally {
    state.openReads.delete(reading);
  }
}

/** Returns whether any key exists at `revision`. */
function* isAnyAlive({ index }: StoreState, revision: number, budget: StepBudget): Steps<boolean> {
  let isAny = false;
  for (let from: string | undefined = EVERY_KEY.from; from !== undefined && !isAny;) {
    from = index.visit({ ...EVERY_KEY, from }, { at: revision, keysMax: VISITED_KEYS }, () => {
      isAny = true;
    });
    if (budget.spend(VISITED_KEYS * COST.visitKey)) yield;
  }
  return isAny;
}

function* hashRecords(
  state: StoreState,
  revisions: { readonly hashRevision: number; readonly compactRevision: number; readonly seenAt: number },
  budget: StepBudget,
): Steps<number | Refused> {
  const to = revisionKey({ main: revisions.hashRevision + 1, sub: 0 });
  let hash = crc32c(bytesOf("key"));
  for (let from: Uint8Array | undefined = NO_BYTES; from !== undefined;) {
    if (state.isReplaced) return refuse("store-replaced");
    const rows: Iterable<Row> = state.buffer.range("key", { from, to });
    from = undefined; // this is the last step, unless its budget runs out
    for (const [rowKey, record] of rows) {
      if (isHashed(state, [rowKey, record], revisions))
        hash = crc32c(record, { before: crc32c(rowKey, { before: hash }) });
      if (budget.spend(COST.readRecord + (record.length / 1024) * COST.perKilobyte)) {
        // The table may change while we yield, so the next step opens a new iterator just after this row.
        from = concatBytes([rowKey, new Uint8Array(1)]);
        break;
      }
    }
    if (from !== undefined) yield;
  }
  return hash;
}

/** Returns whether a record is hashed: it is newer than the compaction, or is its key's version at `seenAt`. */
function isHashed(
  { index }: StoreState,
  [rowKey, record]: Row,
  { compactRevision, seenAt }: { readonly compactRevision: number; readonly seenAt: number },
): boolean {
  const written = revisionOf(rowKey);
  if (written.main > compactRevision) return true;
  const seen = index.at(textOf(decodeKeyValue(record).key), seenAt);
  return seen?.main === written.main && seen.sub === written.sub;
}

/** Rows that track a store's own progress. They may differ between members with equal data. */
const PROGRESS: readonly StoreNumber[] = ["finishedCompactRev", "consistent_index", "revision", "clusterTimeMs"];

/**
 * Returns a hash of all replicated state: keys with their history, leases, the compaction revision, and the metadata of
 * other layers (`Store.putMeta`). It is derived from the running checksum, so it takes constant time, unless a
 * compaction must be finished first.
 */
export function hashState(state: StoreState): number {
  while (state.compaction !== undefined && !isCompactionHeld(state))
    continueCompaction(state, Number.POSITIVE_INFINITY);
  return takeHash(state).complete();
}

/**
 * Like `hashState`, but always takes constant time. During a compaction, the hash becomes available only when the
 * background scan has finished (see pending-hash.ts).
 */
export function deferHash(state: StoreState): DeferredHash {
  const pending = takeHash(state);
  if (state.compaction === undefined) pending.complete();
  else state.pendingHashes.push(pending);
  return pending;
}

function takeHash(state: StoreState): PendingHash {
  return new PendingHash(state, state.buffer.checksumWithout(PROGRESS));
}
