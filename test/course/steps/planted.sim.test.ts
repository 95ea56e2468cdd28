// The steps against known replicas in every dialect: each mistake fails its step, and correct replicas pass them all.
// KEELSON_SEEDS=1..20 gives the figures of docs/evidence/reliability.md.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { STEPS } from "../../../src/course/steps/index.ts";
import { chosenSeeds } from "../../support/seed-range.ts";
import { DIALECTS, type DialectName } from "../planted/dialects.ts";
import { ownReplica, planted, runStep, STEP_OF, stepNamed } from "./virtual-steps.ts";

const DIALECT_NAMES = Object.keys(DIALECTS) as DialectName[];
const SEEDS = chosenSeeds(2).map(Number);

/** Every step checks the protocol, so the first one with a redirect already shows this mistake. */
const SHOWN_EARLIER = "answers-after-redirect";

for (const [place, mistake] of (Object.keys(STEP_OF) as (keyof typeof STEP_OF)[]).entries()) {
  const step = stepNamed(STEP_OF[mistake]);
  describe(mistake, () => {
    for (const dialect of DIALECT_NAMES) {
      test(`${dialect}: fails ${step.name}, in its situation`, () => {
        for (const seed of SEEDS) {
          const { verdict, shown, report } = runStep(step, planted(dialect, mistake), { seed });
          assert.equal(verdict, "failed", report);
          assert.ok(shown.reachedTest || mistake === SHOWN_EARLIER, report);
          assert.ok(step.symptoms.includes(shown.outcome), report);
        }
      });
    }

    if (mistake === SHOWN_EARLIER) return;
    const dialect = DIALECT_NAMES[place % DIALECT_NAMES.length] ?? "paper";
    test(`${dialect}: passes every earlier step`, () => {
      for (const earlier of STEPS.slice(0, STEPS.indexOf(step))) {
        const { verdict, report } = runStep(earlier, planted(dialect, mistake), { seed: SEEDS[0] ?? 1 });
        assert.equal(verdict, "passed", report);
      }
    });
  });
}

const CORRECT = [...DIALECT_NAMES.map((name) => [name, planted(name)] as const), ["Keelson's", ownReplica] as const];

for (const [name, replicas] of CORRECT) {
  test(`${name}: a correct replica passes every step`, () => {
    for (const step of STEPS) {
      for (const seed of SEEDS) {
        const { verdict, report } = runStep(step, replicas, { seed });
        assert.equal(verdict, "passed", report);
      }
    }
  });
}
