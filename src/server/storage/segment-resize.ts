// Decides whether a startup rewrites an intact last segment of the log, only to change the space that it occupies,
// and whether it keeps the spare segment.
//
// A segment is preallocated, because appends to a growing file are slower, and fail on a full disk. It lacks that space
// after a sparse copy of the directory, and after a startup on a nearly full disk (reclaim-space.ts). Conversely, such a
// startup uses smaller segments, and needs the rest of a full-size one.
import { statfsSync, statSync } from "node:fs";
import { RESERVE_BYTES, SEGMENT_COPY_FLOOR_BYTES } from "../../db/mvcc/index.ts";
import { freeBytes } from "../../platform/files/index.ts";

/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512;
/** ext4, XFS and tmpfs. A file system that compresses data stores a preallocated file as if it were sparse. */
const TYPES_THAT_STORE_ZEROS: readonly number[] = [0xef53, 0x58465342, 0x01021994];

/**
 * Whether `file` should be replaced by a copy of `bytes`. It shrinks whenever the copy fits. It grows only if that
 * leaves the reserve, below which the next startup would shrink it again. Throws system errors.
 */
export function needsResize(file: string, bytes: number): boolean {
  const { size } = statSync(file);
  if (size > bytes) return freeBytes(file) >= bytes + SEGMENT_COPY_FLOOR_BYTES;
  return (size < bytes || isSparse(file)) && freeBytes(file) >= bytes + RESERVE_BYTES;
}

/**
 * Whether the spare segment `file` is worth keeping. On a nearly full disk, the startup may need its space to replay the
 * log, and the member prepares another spare afterwards if that fits. Throws system errors.
 */
export function mayKeepSpare(file: string): boolean {
  return freeBytes(file) >= RESERVE_BYTES && !isSparse(file);
}

function isSparse(file: string): boolean {
  const { size, blocks } = statSync(file);
  return blocks * BLOCK_BYTES < size && TYPES_THAT_STORE_ZEROS.includes(statfsSync(file).type);
}
