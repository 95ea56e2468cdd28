// The shrinker: minimizes a failing run to the few decisions that the failure needs.

import { runScenario, type Scenario } from "../scenario.ts";
import type { RuleViolation } from "../violation.ts";
import { removeClasses, removeDecisions } from "./classes.ts";
import { removeClients, removeCuts, removeNodes } from "./cluster.ts";
import { unifyDelays } from "./delays.ts";
import { simplifyDecisions } from "./numbers.ts";
import { resetSettings } from "./reset-settings.ts";
import { type FailureMatch, Search, type ShrinkSteps } from "./search.ts";
import { closeGaps, endSooner } from "./time.ts";

export interface ShrinkOptions {
  /** The criterion for the same failure; by default the rule. */
  readonly same?: FailureMatch;
  /** The maximum number of replays. */
  readonly replaysMax?: number;
}

/** The progress of the shrinker. */
export interface ShrinkProgress {
  /** The name of the current stage. */
  readonly stage: string;
  readonly replays: number;
  /** The smallest scenario so far that still fails. */
  readonly best: Scenario;
  readonly violation: RuleViolation;
}

/** The final state of the shrinker. */
export interface ShrinkResult extends ShrinkProgress {
  /** True if nothing is left to try, and false if `replaysMax` was reached. */
  readonly complete: boolean;
}

const STAGES: readonly (readonly [string, (search: Search) => ShrinkSteps<void>])[] = [
  ["a shorter run", endSooner],
  ["classes of decisions", removeClasses],
  ["a shorter run", endSooner],
  ["message delays", unifyDelays],
  ["a shorter run", endSooner],
  ["single decisions", removeDecisions],
  ["replicas", removeNodes],
  ["clients", removeClients],
  ["gaps in time", closeGaps],
  ["settings", resetSettings],
  ["cut links", removeCuts],
  ["round numbers", simplifyDecisions],
];

/**
 * Shrinks a scenario. It yields the best result so far after every replay, so that the caller can show progress or
 * stop. Returns undefined if the scenario breaks no rule.
 */
export function* shrinkStepwise(
  start: Scenario,
  { same = "rule", replaysMax = Number.POSITIVE_INFINITY }: ShrinkOptions = {},
): Generator<ShrinkProgress, ShrinkResult | undefined, void> {
  const { violation } = runScenario(start);
  if (violation === undefined) return undefined;
  const search = new Search(start, violation, same);
  const progress = (stage: string): ShrinkProgress => {
    return { stage, replays: search.replays, best: search.best, violation: search.violation };
  };
  // Each stage may enable the others, so they repeat until a round finds nothing new.
  for (const seen = new Set<string>(); !seen.has(JSON.stringify(search.best));) {
    seen.add(JSON.stringify(search.best));
    for (const [stage, steps] of STAGES) {
      for (const _ of steps(search)) {
        yield progress(stage);
        if (search.replays >= replaysMax) return { ...progress(stage), complete: false };
      }
    }
  }
  return { ...progress("done"), complete: true };
}

/** Shrinks a scenario in one go. Returns undefined when it breaks no rule. */
export function shrink(start: Scenario, options: ShrinkOptions = {}): ShrinkResult | undefined {
  const steps = shrinkStepwise(start, options);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}
