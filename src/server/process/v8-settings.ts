// V8 flags for a member; the defaults suit a browser. bin/keelson limits the young generation, because V8 fixes its
// size at startup.
import { setFlagsFromString } from "node:v8";
import { processLimits } from "./memory-limit.ts";

const FLAGS = [
  // How far the heap grows between two collections of its old space; the default is up to 300. With 50, and half the
  // young generation, a busy member needs a fifth less memory, and a fifth more time per put.
  "--heap-growing-percent=100",
  // After a burst of requests, V8 would allocate their objects in the old space from then on, where they keep all their
  // referents alive.
  "--no-allocation-site-pretenuring",
];

/**
 * By default, V8 compiles a function with Maglev, its mid-tier optimizer, after 400 calls and 500 calls without new
 * type feedback. A lightly used member would run unoptimized for hours. The first flag has no effect without the
 * second. V8 prints an error for an unknown flag, so add a V8 version here only after the test confirms that it
 * supports the flags.
 */
const EARLY_OPTIMIZATION = {
  flags: [
    "--invocation-count-for-maglev=30",
    "--minimum-invocations-after-ic-update=30",
    // V8's threads free a finished compilation only when the queue is empty. Under a burst of first requests, up to
    // 50 MiB would pile up, which malloc then keeps.
    "--no-maglev-destroy-on-background",
  ],
  v8: "14.",
};

/**
 * Without this flag, V8 collects its whole heap after every 64 MiB of buffers, which makes large values expensive. With
 * it, dead buffers stay longer, which a small container can't afford. Other versions of V8 may not know it.
 */
const LARGE_VALUES = { flag: "--external-memory-accounted-in-global-limit", v8: "14.", memoryBytesMin: 2 * 1024 ** 3 };
/** By default, a dead buffer counts as used memory until the next collection, which would mislead collect-buffers.ts. */
const FREE_BUFFERS_AT_ONCE = "--no-concurrent-array-buffer-sweeping";

/**
 * Sets the flags. Call it when the store has been read: until then, all that the heap holds is alive, and collections
 * would free nothing.
 */
export function configureV8(): void {
  for (const flag of FLAGS) setFlagsFromString(flag);
  if (process.versions.v8.startsWith(EARLY_OPTIMIZATION.v8))
    for (const flag of EARLY_OPTIMIZATION.flags) setFlagsFromString(flag);
  if (!canKeepDeadBuffers()) setFlagsFromString(FREE_BUFFERS_AT_ONCE);
  else if (process.versions.v8.startsWith(LARGE_VALUES.v8)) setFlagsFromString(LARGE_VALUES.flag);
}

/** Whether the member has enough memory to leave its buffers to V8. With large puts, that is faster. */
export function canKeepDeadBuffers(): boolean {
  const { memory, data, addressSpace } = processLimits();
  return memory >= LARGE_VALUES.memoryBytesMin && !Number.isFinite(Math.min(data, addressSpace));
}
