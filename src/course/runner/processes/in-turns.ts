// Long work beside running replicas. Other runs share the event loop, and a stall would look like a lost heartbeat.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Steps } from "../../../base/index.ts";

/** Does one step per turn of the event loop. */
export async function finishInTurns<Result>(steps: Steps<Result>): Promise<Result> {
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) await nextTurn();
  return step.value;
}
