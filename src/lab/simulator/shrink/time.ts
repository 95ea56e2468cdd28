// The shrinking stages that shorten a run: an earlier end, and smaller gaps between actions.
import { type Decision, isAction } from "../faults/decisions.ts";
import type { Scenario } from "../scenario.ts";
import { endingAt, type Search, type ShrinkSteps } from "./search.ts";

/** The fractions of the safety phase's length to try, shortest first. */
const SHARES = [0, 1 / 32, 1 / 16, 1 / 8, 1 / 4, 1 / 2, 3 / 4];

/** Leaves out the liveness phase, and ends the safety phase as early as it can. */
export function* endSooner(search: Search): ShrinkSteps<void> {
  if (search.best.liveness) yield* search.attempt({ ...search.best, liveness: false });
  const { safetyMs } = search.best.settings;
  for (const share of SHARES) {
    const shorter = Math.ceil(safetyMs * share);
    if (shorter < safetyMs && (yield* search.attempt(endingAt(search.best, shorter)))) return;
  }
}

/** Shortens the gaps between actions. All later actions move up accordingly. */
export function* closeGaps(search: Search): ShrinkSteps<void> {
  for (let at = 0; at < actionTimes(search.best).length; at++) {
    for (const share of [1, 0.5]) {
      const times = actionTimes(search.best);
      const [before = 0, here = 0] = [times[at - 1], times[at]];
      const cut = Math.floor((here - before) * share);
      if (cut >= 1 && (yield* search.attempt(shifted(search.best, { from: here, by: -cut })))) break;
    }
  }
}

/** Returns the distinct times of all actions and the end of the safety phase, in ascending order. */
function actionTimes({ decisions, settings }: Scenario): readonly number[] {
  const times = decisions.filter(isAction).map(({ at }) => at);
  return [...new Set([...times, settings.safetyMs])].sort((one, other) => one - other);
}

/** Shifts all actions at or after `from`, and the end of the safety phase, by `by` ms. */
function shifted(scenario: Scenario, { from, by }: { from: number; by: number }): Scenario {
  const move = (decision: Decision): Decision => {
    return isAction(decision) && decision.at >= from ? { ...decision, at: decision.at + by } : decision;
  };
  const { settings, decisions } = scenario;
  return {
    ...scenario,
    settings: { ...settings, safetyMs: Math.max(1, settings.safetyMs + by) },
    decisions: decisions.map(move),
  };
}
