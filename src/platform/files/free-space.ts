// The free space of a file system, and the check that precedes every large write. Disk quotas are ignored. All sizes
// are infinite for a file system that reports none, such as ramfs. All functions throw system errors.
import { readFileSync, type StatsFs, statfsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { constants } from "node:os";

const MIB = 1024 * 1024;
/** BTRFS_SUPER_MAGIC. The `bfree` of btrfs includes space for metadata, which not even root can use for files. */
const BTRFS = 0x9123683e;
/**
 * ext4 keeps 2% of a device's blocks, at most 4,096, even from root, but includes them in `bfree`. The share here is
 * larger, because `blocks` omits the journal and the inode tables, which take up to a fifth of a small device.
 */
const INTERNAL_BLOCKS = { share: 0.025, max: 4096 };

let isRootRemapped: boolean | undefined;

/** Returns the bytes that are free for all users on the file system of `directory`. */
export function freeBytes(directory: string): number {
  const stats = statfsSync(directory);
  return bytesOf(stats.bavail, stats);
}

/**
 * Like `freeBytes`, but includes the reserved blocks if this process runs as root. That can be more than root can
 * write. The callers compare it with cautious estimates, so a lower figure would make them reject work that fits.
 */
export function usableBytes(directory: string): number {
  return usableBytesOf(statfsSync(directory));
}

/**
 * Returns the results of `freeBytes` and `usableBytes`, without blocking the event loop. `writableBytes` lies between
 * them, and is what this process can certainly write.
 */
export async function freeSpace(
  directory: string,
): Promise<{ freeBytes: number; usableBytes: number; writableBytes: number }> {
  const stats = await statfs(directory);
  return {
    freeBytes: bytesOf(stats.bavail, stats),
    usableBytes: usableBytesOf(stats),
    writableBytes: writableBytesOf(stats),
  };
}

function usableBytesOf(stats: StatsFs): number {
  const mayUseReserved = process.geteuid?.() === 0 && stats.type !== BTRFS;
  return bytesOf(mayUseReserved ? stats.bfree : stats.bavail, stats);
}

function writableBytesOf(stats: StatsFs): number {
  if (stats.type === BTRFS || !isRootOfHost()) return bytesOf(stats.bavail, stats);
  // This is not limited to the type ext4, because a container's overlay file system reports ext4's figures as its own.
  const internalBlocks = Math.min(INTERNAL_BLOCKS.max, Math.ceil(INTERNAL_BLOCKS.share * stats.blocks));
  return bytesOf(Math.max(stats.bavail, stats.bfree - internalBlocks), stats);
}

/** In a rootless container, user 0 is an ordinary user of the host, and cannot use the reserved blocks. */
function isRootOfHost(): boolean {
  if (process.geteuid?.() !== 0) return false;
  try {
    isRootRemapped ??= !/^\s*0\s+0\s/m.test(readFileSync("/proc/self/uid_map", "utf8"));
  } catch {
    isRootRemapped = false; // the system has no user namespaces
  }
  return !isRootRemapped;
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
