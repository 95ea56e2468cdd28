// Hashes by which members compare what they hold.
import { concatBytes, crc32c, type Steps } from "../../base/index.ts";
import { bytesOf, NO_BYTES, textOf } from "./bytes.ts";
import { continueCompaction } from "./compaction.ts";
import { keyInterval } from "./key-index.ts";
import { decodeKeyValue } from "./key-value.ts";
import { type Refused, refuse } from "./requests.ts";
import { revisionKey, revisionOf } from "./revision.ts";
import { COST, StepBudget } from "./step-budget.ts";
import type { Row } from "./storage/engine.ts";
import type { StoreNumber, StoreState } from "./store-state.ts";

/** Equal on all members that hold the same, for the same two revisions. */
export interface HashKv {
  readonly hash: number;
  readonly compactRevision: number;
  /** The revision up to which was hashed. */
  readonly hashRevision: number;
}

const EVERY_KEY = keyInterval(bytesOf("\0"), bytesOf("\0"));
const VISITED_KEYS = 1000;

/**
 * etcd's HashKV, in steps: CRC-32C over the name of the bucket and all records up to `revision` (0: now). Of those that compaction has been through
 * only what a reader at `revision` still sees counts.
 */
export function* hashKv(state: StoreState, revision: number, budget = new StepBudget()): Steps<HashKv | Refused> {
  const { compactRevision } = state;
  if (revision > 0 && revision < compactRevision) return refuse("compacted");
  if (revision > state.revision) return refuse("future-revision");
  const hashRevision = revision > 0 ? revision : state.revision;
  const reading = { at: compactRevision };
  state.openReads.add(reading);
  try {
    // Where no key exists any more etcd counts all that compaction leaves, which is what was seen at its revision.
    const seenAt = (yield* isAnyAlive(state, hashRevision, budget)) ? hashRevision : compactRevision;
    const hash = yield* hashRecords(state, { hashRevision, compactRevision, seenAt }, budget);
    return typeof hash === "number" ? { hash, compactRevision, hashRevision } : hash;
  } finally {
    state.openReads.delete(reading);
  }
}

function* isAnyAlive({ index }: StoreState, revision: number, budget: StepBudget): Steps<boolean> {
  let isAny = false;
  for (let from: string | undefined = EVERY_KEY.from; from !== undefined && !isAny; ) {
    from = index.visit({ ...EVERY_KEY, from }, VISITED_KEYS, (history) => {
      isAny ||= history.existsAt(revision);
    });
    if (budget.spend(VISITED_KEYS * COST.visitKey)) yield;
  }
  return isAny;
}

function* hashRecords(
  state: StoreState,
  at: { readonly hashRevision: number; readonly compactRevision: number; readonly seenAt: number },
  budget: StepBudget,
): Steps<number | Refused> {
  const to = revisionKey({ main: at.hashRevision + 1, sub: 0 });
  let hash = crc32c(bytesOf("key"));
  for (let from: Uint8Array | undefined = NO_BYTES; from !== undefined; ) {
    if (state.isReplaced) return refuse("store-replaced");
    const rows: Iterable<Row> = state.buffer.range("key", { from, to });
    from = undefined;
    for (const [row, record] of rows) {
      if (isCounted(state, [row, record], at)) hash = crc32c(record, { before: crc32c(row, { before: hash }) });
      if (!budget.spend(COST.readRecord + (record.length / 1024) * COST.perKilobyte)) continue;
      from = concatBytes([row, new Uint8Array(1)]); // the rows may change until the next step
      break;
    }
    if (from !== undefined) yield;
  }
  return hash;
}

function isCounted(
  { index }: StoreState,
  [row, record]: Row,
  { compactRevision, seenAt }: { readonly compactRevision: number; readonly seenAt: number },
): boolean {
  const at = revisionOf(row);
  if (at.main > compactRevision) return true;
  const seen = index.at(textOf(decodeKeyValue(record).key), seenAt);
  return seen?.main === at.main && seen.sub === at.sub;
}

/** How far a store is with its work: this differs among members that hold the same. */
const PROGRESS: readonly StoreNumber[] = ["finishedCompactRev", "consistent_index", "revision"];

/**
 * A hash of all that the log decides: keys with their history, leases, compaction, and what the layers above keep here. It follows from the
 * checksum that is kept up with every row, so it takes no time, unless a compaction has to be finished first.
 */
export function hashState(state: StoreState): number {
  // First what is left of a portion, then all others.
  for (let times = 0; times < 2; times++) continueCompaction(state, Number.POSITIVE_INFINITY);
  const { buffer, revision, compactRevision } = state;
  return crc32c(bytesOf(`${revision} ${compactRevision} ${buffer.checksumWithout(PROGRESS)}`));
}
