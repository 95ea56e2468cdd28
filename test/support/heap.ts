// Measures this process's live heap after a garbage collection, for memory usage tests.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

export function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}
