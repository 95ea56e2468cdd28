// Garbage collection for the buffers of a member with a memory limit.
//
// Buffers lie outside V8's heap. A large value is copied several times on its way to the disk or to a client, so a burst
// of requests leaves many megabytes of dead buffers before the heap itself needs a collection. After 64 MiB, V8 would
// collect the whole heap, which takes time for every key in the store. Most buffers die young, so collecting only the
// young generation frees them at a fraction of that cost.
//
// Old buffers need a full collection. A container of 256 MiB cannot hold 64 MiB of them in addition to its keys,
// nor the texts of the JSON gateway that V8 would leave in the old space.
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Clock } from "../../base/index.ts";
import { systemClock } from "../../db/adapters/index.ts";

/** V8's own threshold for a full collection. */
const V8_GROWTH_BYTES = 64 * 1024 * 1024;
const YOUNG_GROWTH_BYTES = 8 * 1024 * 1024;
/** The heap's size varies by this much between two young collections. */
const YOUNG_HEAP_BYTES = 16 * 1024 * 1024;
const IDLE_CHECK_MS = 20;
const BUSY_CHECK_MS = 1;
/** On Bun and Deno, a young collection takes tens of milliseconds beside a large heap. On Node, it takes about one. */
const HAS_CHEAP_YOUNG_COLLECTIONS = process.versions["bun"] === undefined && process.versions["deno"] === undefined;

const checks: (() => void)[] = [];
let nextCheckAt = 0;

/**
 * The system clock, which also checks the garbage when work is scheduled. A timer would be too late,
 * because one turn of the event loop can read a megabyte from each of a thousand sockets.
 */
export const collectingClock: Clock = {
  ...systemClock,
  nextTurn(callback) {
    systemClock.nextTurn(callback);
    checkGarbage();
  },
};

/** Collects garbage if there is enough of it. It looks at most once per millisecond. */
export function checkGarbage(): void {
  if (performance.now() < nextCheckAt) return;
  for (const check of checks) check();
  nextCheckAt = performance.now() + BUSY_CHECK_MS;
}

/** Starts to collect young buffers early, and all garbage whenever buffers or the heap have grown by `growthBytes`. */
export function collectBuffers(growthBytes: number): void {
  const collectsOld = growthBytes < V8_GROWTH_BYTES;
  if (!collectsOld && !HAS_CHEAP_YOUNG_COLLECTIONS) return;
  setFlagsFromString("--expose-gc");
  const collect: NodeJS.GCFunction = runInNewContext("gc");
  setFlagsFromString("--no-expose-gc"); // cached code is valid only under the same flags
  if (HAS_CHEAP_YOUNG_COLLECTIONS)
    checks.push(whenGrownBy("external_memory", YOUNG_GROWTH_BYTES, () => collect({ type: "minor" })));
  if (!collectsOld) return;
  checks.push(whenGrownBy("external_memory", growthBytes, collect));
  checks.push(whenGrownBy("used_heap_size", growthBytes + YOUNG_HEAP_BYTES, collect));
  setInterval(checkGarbage, IDLE_CHECK_MS).unref();
}

/** Returns a function that calls `collect` if `measure` has grown by `growthBytes` since the last collection. */
function whenGrownBy(
  measure: "external_memory" | "used_heap_size",
  growthBytes: number,
  collect: () => void,
): () => void {
  let lowestBytes = getHeapStatistics()[measure];
  return () => {
    const bytes = getHeapStatistics()[measure];
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes < growthBytes) return;
    collect();
    lowestBytes = getHeapStatistics()[measure];
  };
}
