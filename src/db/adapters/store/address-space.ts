// The limits of this process on virtual memory, and how large a memory map of the store may be under them. Only Linux
// enforces them.
import { readFileSync } from "node:fs";

const GIB = 1024 ** 3;
/** A multiple of every page size. */
const MAP_STEP_BYTES = 1024 * 1024;

/** The largest memory map of a store's file, which grows only as it is filled. */
export const STORE_BYTES_MAX = 64 * GIB;

/** Node reserves about this much address space for code and threads, and uses little of it. */
export const RESERVED_ADDRESS_BYTES = 2 * GIB;
/**
 * The remaining address space is divided equally: ordinary memory, the store in use, a store from the leader, and a
 * defragmented copy.
 */
export const ADDRESS_PARTS = 4;

/** `ulimit -v` or `ulimit -d`; infinite if there is none. */
export function softLimitBytes(resource: "address space" | "data size"): number {
  const limit = new RegExp(`^Max ${resource}\\s+(\\d+)`, "m").exec(readLimits())?.[1];
  return limit === undefined ? Number.POSITIVE_INFINITY : Number(limit);
}

/** The size of a store's memory map: STORE_BYTES_MAX, unless `ulimit -v` leaves less. */
export function mapBytes(limitBytes = softLimitBytes("address space")): number {
  const partBytes = Math.floor((limitBytes - RESERVED_ADDRESS_BYTES) / ADDRESS_PARTS / MAP_STEP_BYTES) * MAP_STEP_BYTES;
  return Math.min(STORE_BYTES_MAX, Math.max(MAP_STEP_BYTES, partBytes));
}

/** Returns an empty string on systems other than Linux. */
function readLimits(): string {
  try {
    return readFileSync("/proc/self/limits", "utf8");
  } catch {
    return "";
  }
}
