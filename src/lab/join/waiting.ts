// Helpers with which scripted scenarios wait in virtual time.
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinStage } from "./stage.ts";

const STEP_MS_MAX = 30_000;

/** A generator that yields to let virtual time advance. */
export type VirtualWait = Generator<void, void>;

export function* wait(stage: JoinStage, ms: number): VirtualWait {
  for (const untilMs = stage.nowMs + ms; stage.nowMs < untilMs;) yield;
}

/** Waits for `ms` of virtual time, and calls `check` at every step. `check` throws to fail the run. */
export function* checkThroughout(stage: JoinStage, ms: number, check: () => void): VirtualWait {
  for (const _ of wait(stage, ms)) {
    check();
    yield;
  }
}

/** Waits until `isDone`. Throws RuleBroken if that takes too long. */
export function* expectEventually(
  stage: JoinStage,
  { rule, expected, withinMs = STEP_MS_MAX }: { rule: JoinRule; expected: string; withinMs?: number },
  isDone: () => boolean,
): VirtualWait {
  const deadlineMs = stage.nowMs + withinMs;
  while (!isDone()) {
    if (stage.nowMs > deadlineMs) throw new RuleBroken("liveness", rule, `timed out waiting until ${expected}`);
    yield;
  }
}
