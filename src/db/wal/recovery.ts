// Recovers a log: the newest intact snapshot, the entries after it, and the hard state. A torn write at the end is
// truncated, and corruption of synced records is an error. The "synced mark" tells them apart: it is a small file with
// the sequence number of the last record that is known to be synced.
//
// Recovery also fails, and leaves the files unchanged, if the header or the first record of a segment is corrupt, if a
// segment or the mark is missing, or if the newest snapshot is corrupt and no older one is usable. In a recycled
// segment, a torn write whose header is missing counts as padding.
import type { Steps } from "../../base/index.ts";
import type { Entry, HardState, Snapshot } from "../../raft/index.ts";
import { isZero } from "./bytes.ts";
import type { DiskOperation, DiskReader } from "./disk.ts";
import { CorruptionError, StorageError } from "./errors.ts";
import type { Identity } from "./file-header.ts";
import { isTemporaryLogFile, SPARE_FILE } from "./file-names.ts";
import type { SnapshotPlace } from "./items.ts";
import type { LogPosition } from "./log-position.ts";
import { type NeededSegments, readingNeededSegments } from "./needed-segments.ts";
import { Replay } from "./replay.ts";
import { numberOfSegment, type SegmentEnd, type SegmentSpan, segmentName, tornTail } from "./segment.ts";
import { placeOfSnapshot, readSnapshot, snapshotName } from "./snapshot-file.ts";
import { MARK_FILE, SyncedMark } from "./synced-mark.ts";

/** The recovered log: a RaftNode's InitialState, without the initial membership. */
export interface Recovered {
  readonly hardState: HardState | undefined;
  readonly snapshot: Snapshot | undefined;
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** True if the directory held no log, so that a new one is created. */
  readonly created: boolean;
  /** Bytes of a write that a crash tore, and that have been cut off. None of them was ever acknowledged. */
  readonly tornBytes: number;
  /** A message for each damaged snapshot file. An older snapshot and the log after it were used instead. */
  readonly damagedSnapshots: readonly string[];
}

/** The state from which a Wal continues. */
export interface WalState {
  readonly recovered: Recovered;
  readonly mark: SyncedMark;
  readonly position: LogPosition;
  readonly segments: readonly SegmentSpan[];
  readonly end: SegmentEnd;
  /** Whether the spare file of an earlier process is ready to become the next segment. */
  readonly hasSpare: boolean;
  /** Operations to perform before any other. */
  readonly repairs: readonly DiskOperation[];
  /** See OpenedWal. */
  readonly skippedSegments: number;
}

/** See WalOptions. */
interface RecoveryOptions {
  readonly identity: Identity;
  readonly segmentBytes: number;
  readonly needsResize: (name: string, bytes: number) => boolean;
  readonly mayKeepSpare: (name: string) => boolean;
}

/**
 * Reads the log, and yields after each segment. If there is no log yet, returns only the synced mark, if any. Throws
 * the same errors as Wal.open.
 */
export function* recoveringLog(
  disk: DiskReader,
  { identity, segmentBytes, needsResize, mayKeepSpare }: RecoveryOptions,
): Steps<WalState | { readonly mark: SyncedMark | undefined }> {
  const names = disk.list();
  const numbers = names
    .map(numberOfSegment)
    .filter((number) => number !== undefined)
    .sort((a, b) => a - b);
  const hasSnapshot = names.some((name) => placeOfSnapshot(name) !== undefined);
  const mark = readMark(disk, { identity, hasLog: numbers.length > 0, hasSnapshot });
  // There is no log yet. readMark has thrown if there are segments without a mark, or if all segments were lost.
  if (mark === undefined || numbers.length === 0) return { mark };
  const consecutive = lastRun(numbers);
  const needed = yield* readingNeededSegments(disk, consecutive, { identity, syncedSequence: mark.sequence });
  // The numbers of the segments to replay. There is at least one, so `?? 0` below only satisfies the type checker.
  const run = needed.numbers;
  const skipped = consecutive.slice(0, -run.length).map(segmentName);
  const replay = new Replay();
  const { segments, end, tornBytes, lastBytes } = yield* replayingSegments(needed, { mark, replay });
  const { snapshot, damagedSnapshots } = chooseSnapshot(disk, { identity, replay, firstSegment: run[0] ?? 0 });
  const place = snapshot && { index: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm };
  const recovered = {
    hardState: replay.hardStateWith(place),
    snapshot,
    entries: replay.entriesAfter(place),
    created: false,
    tornBytes,
    damagedSnapshots,
  };
  const last = run[run.length - 1] ?? 0;
  // `end.sequence - 1` is the last intact record. Records beyond the mark may exist only in the page cache, so they
  // need rewriting even if none is torn.
  const isClean = tornBytes === 0 && mark.sequence === end.sequence - 1;
  const isKept = isClean && !needsResize(segmentName(last), Math.max(segmentBytes, end.at));
  const rewritten = isKept ? [] : rewriteSegment(segmentName(last), { bytes: lastBytes, end: end.at, segmentBytes });
  // The rewrite may reuse and rename a leftover temporary file, which cleanUp must then not try to remove.
  const reused = rewritten.filter((step) => step.type === "create").map((step) => step.name);
  const hasSpare = names.includes(SPARE_FILE) && mayKeepSpare(SPARE_FILE) && isSpareUnused(disk, segmentBytes);
  if (hasSpare) reused.push(SPARE_FILE);
  const remaining = names.filter((name) => !reused.includes(name) && !skipped.includes(name));
  const repairs = [
    // Sync the mark first, because a killed process may have left it only in the page cache.
    ...SyncedMark.settle,
    // The skipped segments go before the rewrite, which may need their space.
    ...removal(skipped),
    ...rewritten,
    ...(isClean ? [] : mark.raise(end.sequence - 1)),
    ...cleanUp(remaining, { firstSegment: run[0] ?? 0, snapshots: replay.position.snapshots }),
  ];
  const { position } = replay;
  return { recovered, mark, position, segments, end, hasSpare, repairs, skippedSegments: skipped.length };
}

/** Whether the spare file is a segment of zeros. A crash during a rollover can leave parts of a record in it. */
function isSpareUnused(disk: DiskReader, segmentBytes: number): boolean {
  try {
    const bytes = disk.read(SPARE_FILE);
    return bytes?.length === segmentBytes && isZero(bytes);
  } catch (error) {
    if (error instanceof StorageError) return false; // the log does not need this file
    throw error;
  }
}

function readMark(
  disk: DiskReader,
  { identity, hasLog, hasSnapshot }: { identity: Identity; hasLog: boolean; hasSnapshot: boolean },
): SyncedMark | undefined {
  const bytes = disk.read(MARK_FILE);
  if (bytes === undefined && (hasLog || hasSnapshot))
    throw new CorruptionError(MARK_FILE, "it is missing, although there is a log");
  const mark = bytes && SyncedMark.read(bytes, identity);
  if (mark !== undefined && mark.sequence > 0 && !hasLog) {
    throw new CorruptionError(
      segmentName(1),
      `it and all other segments are missing, but ${mark.sequence} records were synced`,
    );
  }
  return mark;
}

/** Returns the last run of consecutive segment numbers. Segments before a gap remain from an interrupted deletion. */
function lastRun(numbers: readonly number[]): readonly number[] {
  let start = numbers.length - 1;
  while (start > 0 && numbers[start - 1] === (numbers[start] ?? 0) - 1) start--;
  return numbers.slice(start);
}

/** Replays the segments in order, and checks that each continues the previous one. Yields after each segment. */
function* replayingSegments(
  { numbers, decoded }: NeededSegments,
  { mark, replay }: { mark: SyncedMark; replay: Replay },
): Steps<{ segments: SegmentSpan[]; end: SegmentEnd; tornBytes: number; lastBytes: Uint8Array }> {
  const segments: SegmentSpan[] = [];
  let end: SegmentEnd | undefined;
  let tornBytes = 0;
  let lastBytes: Uint8Array = new Uint8Array(0);
  for (const number of numbers) {
    const segment = decoded(number);
    const { file, header, records } = segment;
    const { firstSequence, chain } = header;
    // The header repeats where the previous segment ended: the next sequence number, and the last checksum (`chain`).
    if (end !== undefined && (end.sequence !== firstSequence || end.chain !== chain)) {
      throw new CorruptionError(
        segmentName(number - 1),
        `record ${end.sequence} at byte ${end.at}, which was synced, is damaged`,
      );
    }
    for (const [offset, items] of records.entries()) {
      const problem = replay.apply(items);
      if (problem !== undefined) throw new CorruptionError(file, `record ${firstSequence + offset}: ${problem}`);
    }
    end = segment.end;
    segments.push(segment.span);
    if (number === numbers.at(-1)) tornBytes = tornTail(segment, end, mark.sequence);
    lastBytes = segment.bytes;
    yield;
  }
  if (end === undefined) throw new CorruptionError(MARK_FILE, "there is no segment");
  return { segments, end, tornBytes, lastBytes };
}

/** The newest intact snapshot from which the log continues without a gap. */
function chooseSnapshot(
  disk: DiskReader,
  { identity, replay, firstSegment }: { identity: Identity; replay: Replay; firstSegment: number },
): { snapshot: Snapshot | undefined; damagedSnapshots: readonly string[] } {
  const damagedSnapshots: string[] = [];
  let failure: CorruptionError | undefined;
  for (const place of [...replay.position.snapshots].reverse()) {
    if (!replay.reaches(place)) break;
    try {
      const snapshot = readSnapshotAt(disk, place, identity);
      checkTerm(replay, place);
      return { snapshot, damagedSnapshots };
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      failure ??= error;
      damagedSnapshots.push(error.message);
    }
  }
  // No snapshot is needed if the log is complete from index 1.
  if (replay.reaches(undefined)) return { snapshot: undefined, damagedSnapshots };
  if (failure !== undefined) throw failure;
  throw new CorruptionError(segmentName(firstSegment - 1), "it is missing, and no snapshot covers its entries");
}

function readSnapshotAt(disk: DiskReader, place: SnapshotPlace, identity: Identity): Snapshot {
  const bytes = disk.read(snapshotName(place));
  if (bytes === undefined) throw new CorruptionError(snapshotName(place), "it is missing");
  return readSnapshot(bytes, { place, identity });
}

function checkTerm(replay: Replay, { index, term }: SnapshotPlace): void {
  const entry = replay.entryAt(index);
  if (entry === undefined || entry.term === term) return;
  throw new CorruptionError(
    snapshotName({ index, term }),
    `its term is ${term}, but that of the log's entry ${index} is ${entry.term}`,
  );
}

/**
 * Rewrites the last segment into a new file, without the torn tail. Syncing it in place wouldn't do. After a failed
 * sync the kernel may mark pages as clean that never reached the disk, so only a sync of new pages proves anything.
 */
function rewriteSegment(
  name: string,
  { bytes, end, segmentBytes }: { readonly bytes: Uint8Array; readonly end: number; readonly segmentBytes: number },
): readonly DiskOperation[] {
  const temporary = `${name}.new`;
  return [
    { type: "create", name: temporary, length: Math.max(segmentBytes, end) },
    { type: "write", name: temporary, at: 0, bytes: bytes.subarray(0, end) },
    { type: "sync", name: temporary },
    { type: "rename", from: temporary, to: name },
    { type: "sync-directory" },
  ];
}

/** Removes the leftovers of a crash: temporary files, and obsolete segments and snapshots. */
export function cleanUp(
  names: readonly string[],
  { firstSegment, snapshots }: { readonly firstSegment: number; readonly snapshots: readonly SnapshotPlace[] },
): readonly DiskOperation[] {
  const kept = new Set(snapshots.map(snapshotName));
  const removed = names.filter((name) => {
    const number = numberOfSegment(name);
    if (number !== undefined) return number < firstSegment;
    const isObsoleteSnapshot = placeOfSnapshot(name) !== undefined && !kept.has(name);
    return isTemporaryLogFile(name) || isObsoleteSnapshot;
  });
  return removal(removed);
}

/** Returns the operations that delete files durably. */
export function removal(names: readonly string[]): readonly DiskOperation[] {
  if (names.length === 0) return [];
  return [...names.map((name) => ({ type: "remove" as const, name })), { type: "sync-directory" }];
}
