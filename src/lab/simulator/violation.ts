// Violations: a broken rule, the oracle that detected it, and a description.

/**
 * The detector of a violation. "ghost" stands for the invariants of invariants/, after the ghost variables of program verification;
 * reports, traces and scenario files store that word.
 */
export type Oracle = "ghost" | "linearizability" | "state-hash" | "liveness" | "assertion";

/** A broken rule, as reported. */
export interface RuleViolation {
  readonly oracle: Oracle;
  /** Short and stable, for example "R9 own-term commit". */
  readonly rule: string;
  /** What happened, in words. */
  readonly detail: string;
  /** Virtual ms since the run began. */
  readonly at: number;
}

/** Thrown where a rule is found broken; simulateSeed makes a Violation of it. */
export class RuleBroken extends Error {
  override readonly name = "RuleBroken";
  readonly oracle: Oracle;
  readonly rule: string;

  constructor(oracle: Oracle, rule: string, detail: string) {
    super(detail);
    this.oracle = oracle;
    this.rule = rule;
  }
}
