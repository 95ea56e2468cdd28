// The short form of the hunt: every planted bug is found with the seed that is known to find it (or, where the simulator's draws have
// changed since, with one of the first seeds), and the controls raise nothing over the same seeds. The long form, which proves the ceilings, is `npm run mutate` (docs/testing.md).
//
//   KEELSON_SEED=17   hunts with this seed instead (most bugs survive a single seed); replay: npm run mutate -- NAME --from 17
import assert from "node:assert/strict";
import test from "node:test";
import { controls, plantedBugs } from "./catalogue/index.ts";
import { inParallel } from "./hunt.ts";
import knownSeeds from "./known-seeds.json" with { type: "json" };
import type { Control } from "./planted-bug.ts";
import { runSeeds } from "./seed-block.ts";

const JOBS = 2;
const GROUP_SIZE = 20;
/** So many seeds are tried after the known one. */
const FIRST_SEEDS = 200;
const MEMBER_SEEDS = 4;

const seedOf: Readonly<Record<string, string>> = knownSeeds;
const firstSeeds = Array.from({ length: FIRST_SEEDS }, (_, at) => `${at + 1}`);
/** Of the other systems, whose seeds take longer, only bugs whose seed is known: `npm run mutate -- NAME --known` makes it so. */
const knownBugs = plantedBugs.filter(({ name, system = "core" }) => system === "core" || seedOf[name] !== undefined);
const seeds = knownBugs.map(({ name }) => process.env["KEELSON_SEED"] ?? seedOf[name] ?? "1");

// In groups, because a test's time is limited, also on a busy machine.
const tasks = knownBugs.map((bug, at) => ({ bug, seed: seeds[at] ?? "1" }));
for (let from = 0; from < tasks.length; from += GROUP_SIZE) {
  const group = tasks.slice(from, from + GROUP_SIZE);
  test(`the planted bugs ${group[0]?.bug.name} to ${group.at(-1)?.bug.name} are found with their known seeds`, async () => {
    const missed: string[] = [];
    await inParallel(JOBS, group, async ({ bug, seed }) => {
      const { found } = await runSeeds(bug, seed === process.env["KEELSON_SEED"] ? [seed] : [seed, ...firstSeeds]);
      if (found === undefined)
        missed.push(`${bug.name} survived; replay: npm run mutate -- ${bug.name} --from ${seed}`);
      else if (found.seed !== seed) console.log(`${bug.name} is found by seed ${found.seed}, no longer by ${seed}`);
    });
    assert.deepEqual(missed, [], "if the draws of the simulator have changed: npm run mutate -- --all --known");
  });
}

test("the source as it is, and changes that are no bugs, raise nothing over the same seeds", async () => {
  const alarms: string[] = [];
  await inParallel(JOBS, controls, async (control) => {
    const { found } = await runSeeds(control, seedsFor(control));
    if (found !== undefined)
      alarms.push(`${control.name}, seed ${found.seed}: ${found.oracle}: ${found.rule}: ${found.detail}`);
  });
  assert.deepEqual(alarms, []);
});

/** The seeds that find the bugs of its system; for changes of whole members, whose seeds take longer, a few of them. */
function seedsFor({ system = "core", patches }: Control): readonly string[] {
  const known = knownBugs.flatMap((bug, at) => ((bug.system ?? "core") === system ? (seeds[at] ?? []) : []));
  return [...new Set(known)].slice(0, system === "members" && patches.length > 0 ? MEMBER_SEEDS : known.length);
}
