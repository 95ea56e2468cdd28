// Finds the segments that recovery must replay.
//
// Problem: a leader keeps obsolete segments for a follower that is catching up (Wal.retainAfter). After a crash, they
// would slow the startup down, and damage in one of them would prevent it, although the member needs nothing from them.
//
// Idea: read the segments from the newest to the oldest, and stop where the records so far prove that Wal.prune was
// free to delete the rest. The older segments are never opened, and damage in any other segment remains fatal:
//
//   segment 9   begins after entry 900, and records the snapshots at 750 and 850
//   segment 8   begins after entry 800
//   segment 7   begins after entry 700, which the older snapshot covers: segments 1 to 6 are obsolete
import type { Steps } from "../../base/index.ts";
import type { LogIndex } from "../../raft/index.ts";
import type { DiskReader } from "./disk.ts";
import { CorruptionError } from "./errors.ts";
import type { Identity } from "./file-header.ts";
import type { Item } from "./items.ts";
import { LogPosition } from "./log-position.ts";
import { type DecodedSegment, decodeSegment, openSegment, segmentName } from "./segment.ts";

/**
 * Decodes the needed segments among the consecutive `numbers`, and returns them in ascending order. Yields after each
 * segment. `syncedSequence` is the synced mark. Throws the same errors as Wal.open.
 */
export function* readingNeededSegments(
  disk: DiskReader,
  numbers: readonly number[],
  { identity, syncedSequence }: { readonly identity: Identity; readonly syncedSequence: number },
): Steps<readonly DecodedSegment[]> {
  const segments: DecodedSegment[] = [];
  let compactedIndex = 0;
  for (const number of numbers.toReversed()) {
    const bytes = disk.read(segmentName(number));
    if (bytes === undefined) throw new CorruptionError(segmentName(number), "the file disappeared during recovery");
    const segment = decodeSegment(openSegment(bytes, { number, identity }));
    // The log's last record proves nothing unless it is known to be synced, because a power failure could still undo it.
    const mayBeUnsynced = segments.length === 0 && segment.end.sequence - 1 > syncedSequence;
    const syncedRecords = mayBeUnsynced ? segment.records.slice(0, -1) : segment.records;
    segments.unshift(segment);
    yield;
    compactedIndex = Math.max(compactedIndex, compactedIndexIn(syncedRecords));
    if (syncedRecords.length > 0 && segment.span.startIndex <= compactedIndex) break;
  }
  return segments;
}

/** Returns the highest index up to which the first records of a segment allow entries to be deleted. */
function compactedIndexIn(records: readonly (readonly Item[])[]): LogIndex {
  // Only the position's snapshots matter here. The replay checks that the items are consistent.
  const position = new LogPosition();
  let compactedIndex = 0;
  for (const items of records) {
    for (const item of items) {
      if (item.type === "position") position.snapshots = item.snapshots;
      if (item.type === "compacted" || item.type === "installed") position.apply(item);
    }
    compactedIndex = Math.max(compactedIndex, position.compactedIndex);
  }
  return compactedIndex;
}
