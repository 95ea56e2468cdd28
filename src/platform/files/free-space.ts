// The free space of a file system, and the check that precedes every large write.
import { statfsSync } from "node:fs";
import { constants } from "node:os";

const MIB = 1024 * 1024;

/**
 * Returns the free bytes of the file system of `directory`, ignoring disk quotas. The result is infinite for a file
 * system that reports no size, such as ramfs. `withReserved` includes the blocks that only root may use. Throws system
 * errors.
 */
export function freeBytes(directory: string, { withReserved = false } = {}): number {
  const { blocks, bavail, bfree, bsize, frsize } = statfsSync(directory);
  const freeBlocks = withReserved ? bfree : bavail;
  // Blocks are counted in units of `frsize`, which older versions of Node do not report.
  return blocks > 0 ? freeBlocks * (frsize || bsize) : Number.POSITIVE_INFINITY;
}

/**
 * Throws a system error with the code ENOSPC, which states the required and the available space, unless a task that
 * needs `neededBytes` in total fits into `directory`. `writtenBytes` is the part that the task has already written.
 */
export function requireFreeBytes(directory: string, neededBytes: number, { writtenBytes = 0 } = {}): void {
  const availableBytes = freeBytes(directory, { withReserved: process.geteuid?.() === 0 }) + writtenBytes;
  if (availableBytes >= neededBytes) return;
  const sizes = `needs ${Math.ceil(neededBytes / MIB)} MiB, but only ${Math.floor(availableBytes / MIB)} MiB are free`;
  const message = `ENOSPC: not enough free space in ${directory}: the copy ${sizes}; free up space or enlarge the volume`;
  throw Object.assign(new Error(message), { code: "ENOSPC", errno: -constants.errno.ENOSPC, syscall: "statfs" });
}
