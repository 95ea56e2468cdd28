// Violations: a broken rule, the oracle that detected it, and a description.
import type { RuleName } from "../rules/index.ts";

/**
 * The checker that detected a violation. "ghost" means the checks in invariants/, and is named after the ghost
 * variables of program verification. Reports, traces and scenario files store these values.
 */
export type Oracle = "ghost" | "linearizability" | "state-hash" | "liveness" | "assertion";

/** A broken rule, as reported. */
export interface RuleViolation {
  readonly oracle: Oracle;
  /** The name of a rule of `lab/rules`, or the message of a failed assertion. */
  readonly rule: string;
  /** A human-readable description of the violation. */
  readonly detail: string;
  /** Virtual ms since the run began. */
  readonly at: number;
}

/** Thrown by the check of a rule. The run catches it, and reports a RuleViolation. */
export class RuleBroken extends Error {
  override readonly name = "RuleBroken";
  readonly oracle: Oracle;
  readonly rule: RuleName;

  constructor(oracle: Oracle, rule: RuleName, detail: string) {
    super(detail);
    this.oracle = oracle;
    this.rule = rule;
  }
}
