// An actor runs one workload activity of an app in a loop. This module has the loop and its timing helpers.
import type { Prng } from "../../../base/index.ts";
import type { Client } from "../../../client/index.ts";
import type { AppPlan } from "../plan.ts";
import type { RunStage } from "../stage.ts";
import type { KeyPrefix } from "../users.ts";

export interface Actor {
  readonly stage: RunStage;
  readonly app: AppPlan;
  /** A name such as "app1 watch", which stays the same across restarts of the app. */
  readonly name: string;
  readonly client: Client;
  readonly random: Prng;
}

/** Repeats `step`, with pauses, until the run ends. */
export async function repeat(actor: Actor, step: (actor: Actor) => Promise<unknown>): Promise<void> {
  const isOver = (): boolean => actor.stage.phase === "end";
  while (!isOver()) {
    await step(actor);
    if (!isOver()) await sleepBetweenSteps(actor);
  }
}

/**
 * Sleeps between steps. Most pauses are long, which keeps a run cheap, but some are very short so that calls overlap.
 * Pauses are shorter during recovery, which has to wait for every loop.
 */
export function sleepBetweenSteps({ stage, random }: Actor): Promise<void> {
  const longMs = stage.phase === "faults" ? 900 : 500;
  return stage.run.sleep(random.integer({ from: 1, to: random.chance(0.4) ? 5 : longMs }));
}

/** Starts a random number of calls at once. */
export function runConcurrently<T>(
  { random }: Actor,
  count: { readonly from: number; readonly to: number },
  call: () => Promise<T>,
): Promise<T[]> {
  return Promise.all(Array.from({ length: random.integer(count) }, call));
}

/** Sleeps for up to a few round trips, or not at all, so that concurrent calls start at varying offsets. */
export async function stagger({ stage, random }: Actor): Promise<void> {
  if (random.chance(0.7)) await stage.run.sleep(random.integer({ from: 1, to: random.pick([4, 16]) }));
}

/** Returns the key prefix that the app's user may always read and write. */
export function userPrefix({ app: { user } }: Actor): KeyPrefix {
  return user === "bob" ? "bob/" : "ann/";
}
