// The state of the shrinker: the smallest scenario that still fails the same way, and the number of replays so far.
import { type Decision, isAction } from "../faults/decisions.ts";
import { runScenario, type Scenario } from "../scenario.ts";
import type { RuleViolation } from "../violation.ts";

/** The criterion for the same failure: the same oracle and rule, or only the same oracle. */
export type FailureMatch = "rule" | "oracle";

/** Yields after every replay, so that the caller can show progress or stop. */
export type ShrinkSteps<Result> = Generator<void, Result, void>;

/** A scenario is cut off this many virtual ms after its violation. */
const AFTERMATH_MS = 1;

/** The number of alternative seeds to try. In a replay, the seed determines the election timeouts. */
const OTHER_SEEDS = 8;

export class Search {
  best: Scenario;
  violation: RuleViolation;
  replays = 0;
  readonly #expected: RuleViolation;
  readonly #same: FailureMatch;

  /** `violation` is the known outcome of `start`. */
  constructor(start: Scenario, violation: RuleViolation, same: FailureMatch) {
    this.best = start;
    this.violation = violation;
    this.#expected = violation;
    this.#same = same;
  }

  /** Replays a candidate, and keeps it if it fails in the same way. */
  *attempt(candidate: Scenario): ShrinkSteps<boolean> {
    this.replays++;
    const { violation } = runScenario(candidate);
    const fails = violation !== undefined && this.#isSame(violation);
    if (fails) {
      this.violation = violation;
      this.best = endingAtViolation(candidate, violation);
    }
    yield;
    return fails;
  }

  /**
   * Like `attempt`, but retries with other election timeouts: after a large removal the failure may need another
   * leader.
   */
  *attemptWithOtherSeeds(candidate: Scenario): ShrinkSteps<boolean> {
    if (yield* this.attempt(candidate)) return true;
    for (let other = 1; other <= OTHER_SEEDS; other++) {
      if (yield* this.attempt({ ...candidate, seed: `${other}` })) return true;
    }
    return false;
  }

  /** Tries the best scenario so far with other decisions. */
  *attemptDecisions(decisions: readonly Decision[]): ShrinkSteps<boolean> {
    return yield* this.attempt({ ...this.best, decisions });
  }

  #isSame({ oracle, rule }: RuleViolation): boolean {
    return oracle === this.#expected.oracle && (this.#same === "oracle" || rule === this.#expected.rule);
  }
}

/**
 * Ends the scenario at its violation. Linearizability is checked only at the end of a run, so such a violation has no
 * useful time.
 */
function endingAtViolation(scenario: Scenario, { oracle, at }: RuleViolation): Scenario {
  const safetyMs = Math.ceil(at) + AFTERMATH_MS;
  if (scenario.liveness || oracle === "linearizability" || safetyMs >= scenario.settings.safetyMs) return scenario;
  return endingAt(scenario, safetyMs);
}

/** The same scenario with a shorter safety phase. */
export function endingAt({ settings, decisions, ...rest }: Scenario, safetyMs: number): Scenario {
  return {
    ...rest,
    settings: { ...settings, safetyMs },
    decisions: decisions.filter((decision) => !isAction(decision) || decision.at <= safetyMs),
  };
}
