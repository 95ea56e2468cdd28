// The live part of this process's heap, for tests of memory use.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

export function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}
