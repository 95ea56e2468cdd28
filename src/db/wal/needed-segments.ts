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
//
// The decoded segments are kept for the replay, which holds their entries anyway. The exception is the segments before
// a snapshot from the leader: the replay discards their entries, and there can be many, so they are read again instead.
import type { Steps } from "../../base/index.ts";
import type { LogIndex } from "../../raft/index.ts";
import type { DiskReader } from "./disk.ts";
import { CorruptionError } from "./errors.ts";
import type { Identity } from "./file-header.ts";
import type { Item } from "./items.ts";
import { LogPosition } from "./log-position.ts";
import { type DecodedSegment, decodeSegment, openSegment, segmentName } from "./segment.ts";

export interface NeededSegments {
  /** The segments' numbers, ascending. There is at least one. */
  readonly numbers: readonly number[];
  /** Returns a segment, and may have to read it again. Throws the same errors as Wal.open. */
  readonly decoded: (number: number) => DecodedSegment;
}

/**
 * Finds the needed segments among the consecutive `numbers`, of which there must be at least one. Yields after each
 * segment. `syncedSequence` is the synced mark. Throws the same errors as Wal.open.
 */
export function* readingNeededSegments(
  disk: DiskReader,
  numbers: readonly number[],
  { identity, syncedSequence }: { readonly identity: Identity; readonly syncedSequence: number },
): Steps<NeededSegments> {
  const needed: number[] = [];
  const kept = new Map<number, DecodedSegment>();
  let isSuperseded = false;
  let compactedIndex = 0;
  for (const number of numbers.toReversed()) {
    const segment = readSegment(disk, number, identity);
    // The log's last record proves nothing unless it is known to be synced, because a power failure could still undo it.
    const mayBeUnsynced = needed.length === 0 && segment.end.sequence - 1 > syncedSequence;
    const syncedRecords = mayBeUnsynced ? segment.records.slice(0, -1) : segment.records;
    needed.unshift(number);
    if (!isSuperseded) kept.set(number, segment);
    isSuperseded ||= segment.records.some((items) => items.some(({ type }) => type === "installed"));
    yield;
    compactedIndex = Math.max(compactedIndex, compactedIndexIn(syncedRecords));
    if (syncedRecords.length > 0 && segment.span.startIndex <= compactedIndex) break;
  }
  return { numbers: needed, decoded: (number) => kept.get(number) ?? readSegment(disk, number, identity) };
}

function readSegment(disk: DiskReader, number: number, identity: Identity): DecodedSegment {
  const bytes = disk.read(segmentName(number));
  if (bytes === undefined) throw new CorruptionError(segmentName(number), "the file disappeared during recovery");
  return decodeSegment(openSegment(bytes, { number, identity }));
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
