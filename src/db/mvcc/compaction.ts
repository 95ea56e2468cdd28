// Compaction: from now on no reads below a revision; what only those needed is removed step by step. It walks the index of keys, which knows the
// revisions that each key can drop, and touches no other record.
import { type Refused, refuse } from "./requests.ts";
import { revisionKey } from "./revision.ts";
import { type StoreState, writeNumber } from "./store-state.ts";

/** Raises the floor of reads to `revision`, at once; removing is left to `continueCompaction`. */
export function startCompaction(state: StoreState, revision: number): Refused | undefined {
  if (revision <= Math.max(state.compactRevision, 0)) return refuse("compacted");
  if (revision > state.revision) return refuse("future-revision");
  state.compactRevision = revision;
  state.compaction = { from: "", dropped: state.compaction?.dropped ?? [] };
  writeNumber(state.buffer, "scheduledCompactRev", revision);
  return undefined;
}

/** Whether a read in portions still needs what compaction is about to remove. */
export function isCompactionHeld({ openReads, compactRevision }: StoreState): boolean {
  for (const { at } of openReads) if (at < compactRevision) return true;
  return false;
}

/**
 * Looks at no more than `chunkSize` keys, and removes no more than so many records, unless it is held. Gives true when nothing is left to do.
 * Reads, and the hash, are the same before, meanwhile and after.
 */
export function continueCompaction(state: StoreState, chunkSize: number): boolean {
  if (state.compaction === undefined) return true;
  if (isCompactionHeld(state)) return false;
  let { from, dropped } = state.compaction;
  if (dropped.length === 0 && from !== undefined) {
    ({ dropped, next: from } = state.index.compact(state.compactRevision, { from, chunkSize }));
    // The oldest go first: were a tombstone gone before what it deleted, a store that is opened then, or sent to a follower, would hold the key again.
    dropped.reverse();
  }
  // One key may have a million revisions.
  for (const revision of dropped.splice(-chunkSize)) {
    state.buffer.remove("key", revisionKey(revision, revision.tombstone ? "tombstone" : "put"));
  }
  const isDone = from === undefined && dropped.length === 0;
  state.compaction = isDone ? undefined : { from, dropped };
  if (isDone) writeNumber(state.buffer, "finishedCompactRev", state.compactRevision);
  return isDone;
}
