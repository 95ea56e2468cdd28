// Clusters under random faults, both Raft-only and with full members. Size, limits, load and faults differ from seed
// to seed. Every rule is checked at every event, and in the end everything heals and the cluster must recover.
//
//   KEELSON_SEED=17       runs one seed
//   KEELSON_SEEDS=1..500  runs a range instead of the default one
import assert from "node:assert/strict";
import test from "node:test";
import {
  addCoverage,
  type Coverage,
  memberSituations,
  simulateSeed,
  situations,
  unwantedSituations,
} from "../../../src/lab/simulator/index.ts";
import { chosenSeeds, searchSeeds } from "../../support/seed-range.ts";

const { KEELSON_SEED: seed, KEELSON_SEEDS: range } = process.env;
const isWholeDefault = seed === undefined && range === undefined;
const FURTHER_SEEDS_MAX = 500;

for (const { system, expected, count } of [
  { system: "core", expected: situations, count: 200 },
  { system: "members", expected: memberSituations, count: 100 },
] as const) {
  const replayOf = (each: string) => `replay: keelson simulate --system ${system} --seed ${each}`;

  test(`${system}: a cluster maintains all invariants under random faults, and recovers afterwards`, async () => {
    let coverage: Coverage = {};
    let runs = 0;
    const run = (each: string): void => {
      runs++;
      const { violation, ...report } = simulateSeed(each, { system });
      coverage = addCoverage(coverage, report.coverage);
      if (violation !== undefined)
        assert.fail(`seed ${each}, ${violation.oracle}: ${violation.rule}: ${violation.detail}\n${replayOf(each)}`);
      const { safetyMs, operationsMin } = report.settings;
      const isEnough = report.answered >= operationsMin || report.safetyMs >= 1.5 * safetyMs;
      assert.ok(report.safetyMs >= safetyMs && isEnough, `seed ${each} lasts long enough`);
    };
    const missing = () => expected.filter((one) => coverage[one] === undefined && !unwantedSituations.includes(one));
    for (const each of chosenSeeds(count)) run(each);
    // The seeds must reach every situation, or they don't test it. The rarest occurs in one seed of fifty.
    if (isWholeDefault && missing().length > 0)
      await searchSeeds(missing().join(", "), FURTHER_SEEDS_MAX, (further) => {
        run(`${count + further}`);
        return missing().length === 0;
      });
    const lines = expected.map((situation) => `${String(coverage[situation] ?? 0).padStart(9)}  ${situation}`);
    console.log(`${runs} seeds; what happened in them:\n${lines.join("\n")}`);
    if (!isWholeDefault) return;
    const { "operations answered": answered = 0, "operations begun": begun = 0 } = coverage;
    // Over many seeds, members respond to 83 % of the operations. The mean of 100 seeds varies by a few points.
    assert.ok(answered >= 0.75 * begun, `only ${answered} of ${begun} operations got a response`);
  });

  test(`${system}: the same seed always produces the same execution`, () => {
    for (const each of seed === undefined ? ["1", "2", "3"] : [seed]) {
      const first = simulateSeed(each, { system });
      assert.ok(first.events > 1000, "a run has many events");
      const again = simulateSeed(each, { system, record: true, trace: () => undefined });
      assert.equal(again.traceHash, first.traceHash, `seed ${each} gives the same events, recorded and traced or not`);
    }
  });
}
