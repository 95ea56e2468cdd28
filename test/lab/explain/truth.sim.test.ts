// Checks the sentences of explanations against the simulator's own state: every election, and a sample of moments,
// entries and operations. Set KEELSON_SEEDS to a range such as 1..300 for a longer run.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Scenario, scenarioOf, simulateSeed } from "../../../src/lab/simulator/index.ts";
import { chosenSeeds } from "../../support/seed-range.ts";
import { checkRun } from "./truth/check-run.ts";
import { Verdicts } from "./truth/claims.ts";
import { randomLink, scenarioOfLink } from "./truth/playground-runs.ts";

const SEEDS = 4;

function assertTrue(name: string, scenario: Scenario): void {
  const verdicts = new Verdicts();
  checkRun(scenario, verdicts);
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
];

test("the explanations are true in the playground runs in which users found errors", async () => {
  for (const link of LINKS) assertTrue(link, await scenarioOfLink(link));
});
