// The free space of a file system, and the check that precedes every large write. Disk quotas are ignored. All sizes
// are infinite for a file system that reports none, such as ramfs. All functions throw system errors.
import { type StatsFs, statfsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { constants } from "node:os";

const MIB = 1024 * 1024;
/** BTRFS_SUPER_MAGIC. The `bfree` of btrfs includes space for metadata, which not even root can use for files. */
const BTRFS = 0x9123683e;

/** Returns the bytes that are free for all users on the file system of `directory`. */
export function freeBytes(directory: string): number {
  const stats = statfsSync(directory);
  return bytesOf(stats.bavail, stats);
}

/** Like `freeBytes`, but includes the reserved blocks if this process runs as root. */
export function usableBytes(directory: string): number {
  return usableBytesOf(statfsSync(directory));
}

/** Returns the results of `freeBytes` and `usableBytes`, without blocking the event loop. */
export async function freeSpace(directory: string): Promise<{ freeBytes: number; usableBytes: number }> {
  const stats = await statfs(directory);
  return { freeBytes: bytesOf(stats.bavail, stats), usableBytes: usableBytesOf(stats) };
}

function usableBytesOf(stats: StatsFs): number {
  const mayUseReserved = process.geteuid?.() === 0 && stats.type !== BTRFS;
  return bytesOf(mayUseReserved ? stats.bfree : stats.bavail, stats);
}

/** Returns the size of the file system of `directory`. */
export function totalBytes(directory: string): number {
  const stats = statfsSync(directory);
  return bytesOf(stats.blocks, stats);
}

function bytesOf(blockCount: number, { blocks, bsize, frsize }: StatsFs): number {
  // Blocks are counted in units of `frsize`, which older versions of Node do not report.
  const blockBytes = frsize || bsize;
  return blocks > 0 && blockBytes > 0 ? blockCount * blockBytes : Number.POSITIVE_INFINITY;
}

/**
 * Throws `noSpaceError` unless a task that needs `neededBytes` in total fits into `directory`. `writtenBytes` is the
 * part that the task has already written.
 */
export function requireFreeBytes(directory: string, neededBytes: number, { writtenBytes = 0 } = {}): void {
  const availableBytes = usableBytes(directory) + writtenBytes;
  if (availableBytes < neededBytes) throw noSpaceError(directory, { neededBytes, availableBytes });
}

export interface SpaceShortage {
  readonly neededBytes: number;
  readonly availableBytes: number;
}

/** Returns a system error with the code ENOSPC, which states the required and the available space. */
export function noSpaceError(directory: string, { neededBytes, availableBytes }: SpaceShortage): Error {
  const sizes = `needs ${Math.ceil(neededBytes / MIB)} MiB, but only ${Math.floor(availableBytes / MIB)} MiB are free`;
  const message = `ENOSPC: not enough free space in ${directory}: the copy ${sizes}; free up space or enlarge the volume`;
  return Object.assign(new Error(message), { code: "ENOSPC", errno: -constants.errno.ENOSPC, syscall: "statfs" });
}
