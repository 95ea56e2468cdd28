// Every report of a simulator failure states the meaning of the violated rule.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_BOUNDS, formatExhaustive } from "../../../src/cli/lab/simulate/exhaustive.ts";
import { outcomeText } from "../../../src/cli/lab/simulate/scenario-text.ts";
import { formatFailure } from "../../../src/cli/lab/simulate/summary.ts";
import { explainViolation } from "../../../src/cli/lab/trace/explained.ts";
import type { Rule } from "../../../src/lab/rules/index.ts";
import { RULE_FAMILIES } from "../../../src/lab/rules/table.ts";
import { TRANSPORT_RULES } from "../../../src/lab/rules/transport.ts";
import { defaultSettings, type RuleViolation, runScenario } from "../../../src/lab/simulator/index.ts";

const declared = RULE_FAMILIES.flatMap((family) => Object.entries<Rule>(family));
const settings = { ...defaultSettings, safetyMs: 10 };
const scenario = { seed: "1", settings, liveness: false, decisions: [] };
const passedRun = runScenario(scenario);

/** The texts that `simulate`, `replay` and `simulate --exhaustive` print for a violation of the rule. */
function reportsOf(rule: string): readonly string[] {
  const violation: RuleViolation = { oracle: "ghost", rule, detail: "a detail", at: 5 };
  const options = { colors: false, program: "keelson", job: { kind: "cluster", twice: false } } as const;
  const search = { bounds: DEFAULT_BOUNDS, states: 1, steps: 1, open: 0, path: [], isComplete: true, wallMs: 1 };
  return [
    formatFailure({ seed: "1", ...violation }, options),
    outcomeText({ ...passedRun, violation }),
    formatExhaustive({ ...search, violation }),
  ];
}

test("simulator rule names are unique across rule families", () => {
  const names = declared.map(([name]) => name);
  assert.deepEqual(names, [...new Set(names)]);
});

test("a failure report states the meaning of every declared rule", () => {
  for (const [name, { meaning }] of declared) {
    for (const report of reportsOf(name)) assert.ok(report.split("\n").includes(`  rule:   ${meaning}`), report);
  }
});

test("the report of a failed assertion has no line for a meaning", () => {
  for (const report of reportsOf("the log has no gaps")) assert.doesNotMatch(report, /^ {2}rule:/m);
});

test("the explanation of a trace states the meaning of a rule that has no wording of its own", () => {
  const rule = "a silent peer is given up";
  const explanation = explainViolation((observe) => {
    runScenario(scenario, observe);
    observe({ type: "violation", at: 1000, rule, detail: "n1 kept its connection" });
  });
  assert.ok(explanation?.includes(`n1 kept its connection. The rule: ${TRANSPORT_RULES[rule].meaning}`), explanation);
});
