// Compaction of the history. Reads below the compaction revision are refused at once, and their records are deleted
// later, in chunks. The key index knows which revisions each key can drop, so no other record is read.
//
// Key "a" is put at revisions 2, 4 and 7, and key "b" is put at 3 and deleted at 5. A compaction at 6 removes a@2, b@3
// and b's tombstone. It keeps a@4, which a reader at 6 sees, and a@7.
import { type Refused, refuse } from "./requests.ts";
import { revisionKey } from "./revision.ts";
import { type StoreState, writeNumber } from "./store-state.ts";

/** Refuses reads below `revision` from now on. `continueCompaction` deletes the records. */
export function startCompaction(state: StoreState, revision: number): Refused | undefined {
  if (revision <= Math.max(state.compactRevision, 0)) return refuse("compacted");
  if (revision > state.revision) return refuse("future-revision");
  state.compactRevision = revision;
  state.compaction = { from: "", dropped: state.compaction?.dropped ?? [] };
  writeNumber(state.buffer, "scheduledCompactRev", revision);
  return undefined;
}

/** Whether an open read still needs what compaction is about to remove. */
export function isCompactionHeld({ openReads, compactRevision }: StoreState): boolean {
  for (const { at } of openReads) if (at < compactRevision) return true;
  return false;
}

/** Whether the store still has all that a reader at `revision` sees, and all later changes. */
export function isRetained({ openReads, compactRevision }: StoreState, revision: number): boolean {
  if (revision >= compactRevision) return true;
  for (const { at } of openReads) if (at <= revision) return true;
  return false;
}

/**
 * Visits at most `chunkSize` keys and deletes at most as many records, unless a reader holds the compaction. Returns
 * true when it is complete. Results of reads and hashes don't change meanwhile.
 */
export function continueCompaction(state: StoreState, chunkSize: number, counts = { compacted: 0 }): boolean {
  if (state.compaction === undefined) return true;
  if (isCompactionHeld(state)) return false;
  let { from, dropped } = state.compaction;
  if (dropped.length === 0 && from !== undefined) {
    ({ dropped, next: from } = state.index.compact(state.compactRevision, { from, chunkSize }));
    // Delete the oldest first. If a tombstone went before its puts, a store that is reopened or sent to a follower in
    // between would resurrect the key.
    dropped.reverse();
  }
  // One key may have a million revisions.
  for (const revision of dropped.splice(-chunkSize)) {
    state.buffer.remove("key", revisionKey(revision, revision.tombstone ? "tombstone" : "put"));
    counts.compacted++;
  }
  const isDone = from === undefined && dropped.length === 0;
  state.compaction = isDone ? undefined : { from, dropped };
  if (isDone) writeNumber(state.buffer, "finishedCompactRev", state.compactRevision);
  return isDone;
}
