// Blocks the APIs of Node that would make a broken app pass without any sign of real work.
import util from "node:util";
import workerThreads from "node:worker_threads";
import type { Patches } from "../../lab/engine/index.ts";
import { refuseCalls } from "./real-work.ts";

const TIMER_REMEDY = "It reads the real clock. Use an implementation that is built on setTimeout and Date.now.";
const LOCK_REMEDY =
  "All apps and runs would share one Web Lock, unlike real processes. Use a mutex in a module that the app loads.";

export function refuseUnsupportedApis(patches: Patches): void {
  // Early releases of Node 26 lack these two.
  for (const name of ["throttle", "debounce"].filter((each) => each in util))
    refuseCalls(patches, util, [name], () => ({ action: `used util.${name}`, remedy: TIMER_REMEDY }));
  // `navigator.locks` has the same prototype.
  refuseCalls(patches, Object.getPrototypeOf(workerThreads.locks), ["request", "query"], () => ({
    action: "used navigator.locks",
    remedy: LOCK_REMEDY,
  }));
}
