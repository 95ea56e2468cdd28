// Runs long computations without blocking the event loop. Parallel runs share that loop, and their replicas would
// mistake a stall for a lost heartbeat.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Steps } from "../../../base/index.ts";

/** Runs `steps` to completion, one step per event loop iteration. */
export async function runCooperatively<Result>(steps: Steps<Result>): Promise<Result> {
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) await nextTurn();
  return step.value;
}
