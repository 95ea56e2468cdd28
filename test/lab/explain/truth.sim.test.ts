// Checks the sentences of explanations against the simulator's own state: every election, the stories of violations,
// and a sample of moments, entries and operations. Those of course runs are checked against the raw events. Set
// KEELSON_SEEDS to a range such as 1..300 for a longer run.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Scenario } from "../../../src/lab/simulator/index.ts";
import { switches, switchOn } from "../../../web/playground/bugs/planted-bugs.ts";
import { patchModules } from "../../mutations/patched-modules.ts";
import { chosenSeeds } from "../../support/seed-range.ts";

patchModules(switches);
const { scenarioOf, simulateSeed } = await import("../../../src/lab/simulator/index.ts");
const { demonstrations } = await import("../../../web/playground/bugs/demonstrations.ts");
const { scenarioFor } = await import("../../../web/playground/plan.ts");
const { STEPS } = await import("../../../src/course/steps/index.ts");
const { MISTAKES } = await import("../../course/planted/mistakes.ts");
const { configOf, runPlanted } = await import("../../course/planted/planted-run.ts");
const { planted, runStep, STEP_OF } = await import("../../course/steps/virtual-steps.ts");
const { checkRun, checkViolation } = await import("./truth/check-run.ts");
const { Verdicts } = await import("./truth/claims.ts");
const { COURSE_CLAIMS, checkCourseRun } = await import("./truth/course-claims.ts");
const { randomLink, scenarioOfLink } = await import("./truth/playground-runs.ts");

const SEEDS = 4;

function assertTrue(name: string, scenario: Scenario, check = checkRun): void {
  const verdicts = new Verdicts();
  check(scenario, verdicts);
  assert.deepEqual(verdicts.falsehoods.slice(0, 10), [], `${name}:\n${verdicts.falsehoods.slice(0, 10).join("\n")}`);
  assert.ok(verdicts.checked > 0, name);
}

for (const system of ["core", "members"] as const) {
  test(`${system}: the explanations of random runs are true`, () => {
    for (const seed of chosenSeeds(SEEDS))
      assertTrue(`KEELSON_SEED=${seed}`, scenarioOf(simulateSeed(seed, { system, record: true })));
  });
}

test("the explanations of random playground runs are true", async () => {
  for (const link of chosenSeeds(SEEDS).map(randomLink)) assertTrue(link, await scenarioOfLink(link));
});

const LINKS = [
  "#seed=1&writer=1&at=6610.198&do=put:a3:k5:x@1467.398,crash:a3@1868.598,cut:a1+a2@3277.098,heal:all@4879.698",
  "#seed=1&at=4000&do=cut:a3@1000,cut:a1@1000,cut:a2@1000,put:a3:k0:x@1010,heal:all@2500",
  "#seed=1&at=4000&do=cut:a2-a3@1000",
];

test("the explanations are true in the playground runs in which users found errors", async () => {
  for (const link of LINKS) assertTrue(link, await scenarioOfLink(link));
});

for (const { bug, plan } of demonstrations) {
  test(`the stories of the violations that the bug ${bug} causes are true`, (t) => {
    switchOn(bug, (error) => {
      throw error;
    });
    t.after(() => switchOn(undefined));
    assertTrue("the demonstration", scenarioFor(plan, 6000), checkViolation);
    for (const seed of chosenSeeds(1)) {
      const report = simulateSeed(seed, { system: "core", record: true, safetyOnly: true });
      if (report.violation !== undefined) assertTrue(`KEELSON_SEED=${seed}`, scenarioOf(report), checkViolation);
    }
  });
}

test("the explanations of course runs and steps are true", () => {
  const checked = new Set<string>();
  for (const seed of chosenSeeds(1)) {
    for (const mistake of Object.keys(MISTAKES) as (keyof typeof MISTAKES)[]) {
      const { events } = runPlanted({ dialect: "paper", mistake, config: configOf(MISTAKES[mistake].world), seed });
      checkCourseRun(`${mistake}, KEELSON_SEED=${seed}`, events, checked);
    }
    const bugs = Object.keys(STEP_OF) as (keyof typeof STEP_OF)[];
    const runs = STEPS.flatMap((step) =>
      [undefined, bugs.find((bug) => STEP_OF[bug] === step.name)].map((bug) => [step, bug] as const),
    );
    for (const [step, mistake] of runs) {
      for (const events of runStep(step, planted("paper", mistake), { seed: Number(seed) }).traces)
        checkCourseRun(`${step.name} with ${mistake}, KEELSON_SEED=${seed}`, events, checked);
    }
  }
  assert.deepEqual([...checked].sort(), Object.keys(COURSE_CLAIMS).sort());
});
