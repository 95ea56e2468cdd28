// Detects a data volume that would fill up before the storage quota is reached.
import { isSystemError } from "../../base/index.ts";
import { NODE_FILES } from "../../db/adapters/files/index.ts";
import { RESERVE_BYTES } from "../../db/mvcc/index.ts";

const MIB = 1024 * 1024;
/** The database file can be twice as large as the keys and values that the quota counts. */
const FILE_FACTOR = 2;

/** Returns a warning if a full store might not fit on the volume of the member's `directory`. */
export async function volumeSizeWarning(directory: string, quotaBytes: number): Promise<string | undefined> {
  if (!Number.isFinite(quotaBytes)) return undefined;
  let availableBytes: number;
  try {
    availableBytes = NODE_FILES.freeBytes(directory) + (await NODE_FILES.sizeOf(directory));
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return `cannot check whether the data volume is large enough for the storage quota: ${error.message}`;
  }
  if (availableBytes >= FILE_FACTOR * quotaBytes + RESERVE_BYTES) return undefined;
  const sizes = `${Math.floor(availableBytes / MIB)} MiB of disk space are available, but the quota is ${Math.ceil(quotaBytes / MIB)} MiB`;
  return `the data volume may fill up before the storage quota is reached: ${sizes}; enlarge the volume, or lower --quota-backend-bytes to a quarter of the available space`;
}
