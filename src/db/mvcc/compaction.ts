// Compaction of the history. Reads below the compaction revision are rejected immediately, and the obsolete records are
// deleted later, in chunks. The key index knows which revisions are obsolete, so no other record is read.
//
// Key "a" is put at revisions 2, 4 and 7, and key "b" is put at 3 and deleted at 5. A compaction at 6 removes a@2, b@3
// and b's tombstone. It keeps a@4, which a reader at 6 sees, and a@7.
//
// A scan visits all keys in order, and compacts them at one revision. It always reaches the last key before the next
// scan starts; otherwise frequent compactions would never free the keys that sort last. If compactions at 8 and 9
// arrive during the scan for 6, that scan records 6 as finished, and a single further scan compacts at 9. New readers
// are never below the revision of a scan, so overlapping reads cannot block it forever.
//
// A scan collects obsolete records in a large batch, and then deletes the batch in file order (deletion-queue.ts).
import { assert } from "../../base/index.ts";
import type { Dropped } from "./key-history.ts";
import { type Refused, refuse } from "./requests.ts";
import { revisionKey } from "./revision.ts";
import { newScan, type StoreState, writeNumber } from "./store-state.ts";

/**
 * The most chunks in a batch. Each batch may rewrite most pages of the file, so batches are large: with chunks of 1,000
 * records, up to 96 MB of memory move from the index to the batch. A nearly full store cannot wait that long for space.
 */
export const BATCH_CHUNKS = { normal: 4000, nearlyFull: 64 };

/**
 * Schedules a compaction: reads below `revision` are rejected from now on. `continueCompaction` deletes the records.
 * Returns a refusal if `revision` is already compacted or in the future.
 */
export function startCompaction(state: StoreState, revision: number): Refused | undefined {
  // `compactRevision` is -1 before the first compaction, but revision 0 is rejected even then.
  if (revision <= Math.max(state.compactRevision, 0)) return refuse("compacted");
  if (revision > state.revision) return refuse("future-revision");
  state.compactRevision = revision;
  state.compaction ??= newScan(revision);
  writeNumber(state.buffer, "scheduledCompactRev", revision);
  return undefined;
}

/** Whether an open read still needs what the current scan is about to remove. */
export function isCompactionHeld(state: StoreState): boolean {
  return state.compaction !== undefined && hasReaderBelow(state, state.compaction.revision);
}

function hasReaderBelow({ openReads }: StoreState, revision: number): boolean {
  for (const { at } of openReads) if (at < revision) return true;
  return false;
}

/** Returns whether the history from `revision` on is intact: it is not compacted, or an open read protects it. */
export function isRetained({ openReads, compactRevision }: StoreState, revision: number): boolean {
  if (revision >= compactRevision) return true;
  for (const { at } of openReads) if (at <= revision) return true;
  return false;
}

/**
 * Performs the next chunk of the compaction: visits at most `chunkSize` keys, deletes at most as many records, and adds
 * their number to `counts`. Does nothing while an open read needs those records. Returns true when all scheduled
 * compactions are finished. The deletions do not affect the results of reads and hashes.
 */
export function continueCompaction(
  state: StoreState,
  chunkSize: number,
  { counts = { compacted: 0 }, isNearlyFull = false, batchChunks = BATCH_CHUNKS.normal } = {},
): boolean {
  const scan = state.compaction;
  if (scan === undefined) return true;
  if (isCompactionHeld(state)) return false;
  // A scan that has visited no key yet can skip ahead to the newest compaction revision.
  const isStarting = scan.from === ""; // no key is empty, so only a new scan has this value
  if (isStarting && !hasReaderBelow(state, state.compactRevision)) scan.revision = state.compactRevision;
  const { revision, from, batch } = scan;

  if (!scan.isDeleting && from !== undefined) {
    const { dropped, next } = state.index.compact(revision, { from, chunkSize });
    batch.add(dropped);
    scan.from = next;
    scan.batchChunks++;
    const chunksMax = isNearlyFull ? Math.min(BATCH_CHUNKS.nearlyFull, batchChunks) : batchChunks;
    scan.isDeleting = next === undefined || scan.batchChunks >= chunksMax;
    if (!scan.isDeleting) return false;
  }

  for (const record of batch.take(chunkSize)) {
    deleteRecord(state, record);
    counts.compacted++;
  }
  if (batch.size > 0) return false;
  scan.isDeleting = false;
  scan.batchChunks = 0;
  if (scan.from === undefined) finishScan(state, revision);
  return state.compaction === undefined;
}

/** Deletes a record, and reports its checksum to the state hashes that were requested during the compaction. */
function deleteRecord({ buffer, pendingHashes }: StoreState, record: Dropped): void {
  const checksumBefore = buffer.checksum;
  buffer.remove("key", revisionKey(record, record.tombstone ? "tombstone" : "put"));
  const rowChecksum = checksumBefore - buffer.checksum; // the buffer's checksum is the sum over all rows
  for (const pending of pendingHashes) pending.rowDeleted(record, rowChecksum);
}

function finishScan(state: StoreState, revision: number): void {
  assert(revision <= state.compactRevision, "a scan deletes only history that has been compacted");
  state.finishedCompactRevision = revision;
  writeNumber(state.buffer, "finishedCompactRev", revision);
  state.compaction = revision < state.compactRevision ? newScan(state.compactRevision) : undefined;
  for (const pending of state.pendingHashes) if (pending.compactRevision <= revision) pending.complete();
  state.pendingHashes = state.pendingHashes.filter(({ hash }) => hash === undefined);
}
