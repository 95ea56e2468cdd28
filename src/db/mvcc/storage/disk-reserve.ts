// The free disk space that a member needs, and the rule that keeps slow readers from using it up.

/** Two segments of the log and a commit of the store. With less free space, the member may soon fail to write. */
export const RESERVE_MIB = 40;
export const RESERVE_BYTES = RESERVE_MIB * 1024 * 1024;

/** The disk space that cannot be reused until some readers have finished. */
export interface RetainedSpace {
  /** The part that grows with every write. */
  readonly growthBytes: number;
  /** The size of deleted files that the readers keep open. */
  readonly deletedBytes?: number;
}

/**
 * Whether slow readers must be aborted. That is the case if their growth has used half of the free space, or if the
 * reserve is in use and aborting them would add at least a quarter to the free space. Readers that retain little
 * therefore finish even on a nearly full disk.
 */
export function threatensDisk({ growthBytes, deletedBytes = 0 }: RetainedSpace, freeBytes: number): boolean {
  if (growthBytes > freeBytes) return true;
  return freeBytes < RESERVE_BYTES && growthBytes + deletedBytes > freeBytes / 4;
}
