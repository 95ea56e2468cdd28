// The rules of compaction under pressure. Sizes are shares of the tightest limit, quota, memory or disk: writes stop at 1.
//
// Problem: the store doesn't know how much of it is history, and finding out means reading every row. A fixed threshold
// would drop all history at every write once the live keys alone exceed it.
//
// Idea: each compaction drops only the older part of the revisions, and the next one waits until a quarter of the
// remaining room is used. So the threshold rises until a compaction frees as much as was written since the last one:
//
//   live keys   compacts at   leaves
//     0 %          75 %        37 %
//    80 %          88 %        84 %
//
// Opening a store counts as a compaction that freed nothing. So only further writes drop history.

/** Below the 80 % at which operators are alerted. */
const THRESHOLD_MIN = 0.75;
const ROOM_SHARE = 1 / 4;
const KEPT_SHARE_MAX = 1 / 2;
const KEPT_SHARE_MIN = 1 / 8;

/** A smaller file isn't worth a defragmentation. */
const UNUSED_BYTES_MIN = 64 * 1024 * 1024;
/** Between two compactions half of the file is unused, and will be used again. */
const UNUSED_SHARE_MIN = 2 / 3;

/** On a disk that is short of room, this much is worth it, and must stay free beside the copy. */
const SHORT_BYTES_MIN = 4 * 1024 * 1024;

interface Pressure {
  readonly used: number;
  /** The lowest `used` since the last compaction ended, or the store was opened. */
  readonly lowest: number;
  readonly isLeader: boolean;
}

/** A follower waits longer, so that members with equal limits leave the compaction to their leader. */
export function isCompactionDue({ used, lowest, isLeader }: Pressure): boolean {
  const threshold = Math.max(THRESHOLD_MIN, intoRoom(lowest));
  return used > lowest && used >= (isLeader ? threshold : intoRoom(threshold));
}

function intoRoom(used: number): number {
  return used + ROOM_SHARE * (1 - used);
}

/** The used share of a disk, scaled so that half of it counts as the threshold of a compaction. */
export function diskPressure({
  bytesInUse,
  roomBytes,
}: {
  readonly bytesInUse: number;
  readonly roomBytes: number;
}): number {
  return 1 - (roomBytes / (bytesInUse + roomBytes)) ** 2;
}

/** Keeps the newer half of the revisions, and fewer as the room ends. Above `compactRevision` if `revision` is. */
export function revisionToCompact(
  { revision, compactRevision }: { readonly revision: number; readonly compactRevision: number },
  used: number,
): number {
  const keptShare = Math.min(KEPT_SHARE_MAX, Math.max(KEPT_SHARE_MIN, 2 * (1 - used)));
  return revision - Math.floor(keptShare * (revision - Math.max(0, compactRevision)));
}

interface FileSizes {
  readonly bytesOnDisk: number;
  readonly bytesInUse: number;
  /** Of the file system. */
  readonly freeBytes: number;
  /** Infinity: no quota. */
  readonly quotaBytes: number;
  /** The member refuses writes for lack of room, so the log needs none meanwhile. */
  readonly isShort?: boolean;
}

/** Whether most of the file is unused, and its copy leaves room for the log: a full disk would stop the member. */
export function isDefragmentationDue({ bytesOnDisk, bytesInUse, freeBytes, quotaBytes, isShort }: FileSizes): boolean {
  if (isShort) return bytesOnDisk - bytesInUse >= SHORT_BYTES_MIN && freeBytes >= 1.25 * bytesInUse + SHORT_BYTES_MIN;
  const unusedBytesMin = Math.max(UNUSED_SHARE_MIN * bytesOnDisk, Math.min(UNUSED_BYTES_MIN, quotaBytes / 4));
  return bytesOnDisk - bytesInUse >= unusedBytesMin && freeBytes >= 2 * bytesInUse + UNUSED_BYTES_MIN;
}
