// The short form of the hunt. Every planted bug but the listed survivors is found by its known seed, or by one of the
// first seeds if the simulator's draws have changed. The controls raise nothing over the known seeds. The long form,
// which proves the ceilings, is `npm run mutate`.
//
//   KEELSON_SEED=17   hunts with this seed instead (most bugs survive a single seed); replay: npm run mutate -- NAME --from 17
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { controls, plantedBugs } from "./catalogue/index.ts";
import { inParallel } from "./hunt.ts";
import knownSeeds from "./known-seeds.json" with { type: "json" };
import type { Control, Mutation } from "./planted-bug.ts";
import { runSeeds } from "./seed-block.ts";
import { SURVIVORS } from "./survivors.ts";

const JOBS = 2;
const GROUP_SIZE = 10;
/** So many seeds are tried after the known one. */
const FIRST_SEEDS = 200;
const MEMBER_SEEDS = 4;

const seedOf: Readonly<Record<string, string>> = knownSeeds;
const firstSeeds = Array.from({ length: FIRST_SEEDS }, (_, at) => `${at + 1}`);
const hunted = plantedBugs.filter(({ name }) => !SURVIVORS.has(name));
const seeds = hunted.map(({ name }) => process.env["KEELSON_SEED"] ?? seedOf[name] ?? "1");

test("every planted bug either has a known seed or is listed as a survivor", () => {
  assert.deepEqual([...Object.keys(seedOf), ...SURVIVORS.keys()].sort(), plantedBugs.map(({ name }) => name).sort());
});

test("every system has a control without a patch, so that no bug counts as found by a seed that fails anyway", () => {
  const systemsOf = (changes: readonly Mutation[]) => new Set(changes.map(({ system = "core" }) => system));
  assert.deepEqual(systemsOf(controls.filter(({ patches }) => patches.length === 0)), systemsOf(plantedBugs));
});

// In groups, because a test's time is limited, also on a busy machine.
const tasks = hunted.map((bug, at) => ({ bug, seed: seeds[at] ?? "1" }));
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

describe("the source as it is, and changes that are no bugs", { concurrency: JOBS }, () => {
  for (const control of controls) {
    test(`${control.name} raises nothing over the same seeds`, async () => {
      assert.equal((await runSeeds(control, seedsFor(control))).found, undefined);
    });
  }
});

/** The seeds that find the bugs of its system; for changes of whole members, whose seeds take longer, a few of them. */
function seedsFor({ system = "core", patches }: Control): readonly string[] {
  const known = hunted.flatMap((bug, at) => ((bug.system ?? "core") === system ? (seeds[at] ?? []) : []));
  return [...new Set(known)].slice(0, system === "members" && patches.length > 0 ? MEMBER_SEEDS : known.length);
}
