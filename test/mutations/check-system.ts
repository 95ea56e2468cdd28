// The sim tier's check of one system's planted bugs: random seeds find the common ones, and named tests catch the rest.
//
//   KEELSON_SEEDS=5001..9000   hunts with these seeds instead, which is like a change of the simulator's draws
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { seedRange } from "../support/seed-range.ts";
import { controls, plantedBugs } from "./catalogue/index.ts";
import { catchingTests } from "./catching-tests.ts";
import type { Mutation, System } from "./planted-bug.ts";
import { type BlockResult, PatchedSystem, runSeeds, seedsOf } from "./seed-block.ts";
import { behindSwitch } from "./switched-patches.ts";
import { assertCatches } from "./tests-against-patches.ts";

/**
 * A hunt gives up after this many seeds. It ends at the first find, so a high limit costs nothing. A bug that one of 50
 * seeds finds survives 1,000 of them once in 600 million times.
 */
const SEEDS_MAX: Readonly<Record<System, number>> = { core: 5000, members: 2000, join: 2000, full: 1000 };
/** The seeds that run with each harmless change. */
const CONTROL_SEEDS: Readonly<Record<System, number>> = { core: 20, members: 4, join: 4, full: 4 };
/**
 * An unlucky hunt on a slow machine must not time out. With Infinity, Node would apply the runner's shorter default.
 */
const HUNT_MS_MAX = 1_800_000;

/** Declares a test for each planted bug and each harmless change of this system. */
export function checkSystem(system: System): void {
  const isOwn = (mutation: Mutation): boolean => (mutation.system ?? "core") === system;
  const testOf = new Map(catchingTests);
  const bugs = plantedBugs.filter(isOwn);
  const hunted = bugs.filter(({ name }) => !testOf.has(name));
  const harmless = controls.filter(isOwn).filter(({ patches }) => patches.length > 0);

  const { patches, positions } = behindSwitch([...hunted, ...harmless]);
  const shared = new PatchedSystem({ patches, system });
  after(() => shared[Symbol.dispose]());
  const run = (mutation: Mutation, seeds: readonly string[]): Promise<BlockResult> => {
    const position = positions.get(mutation);
    return position === undefined ? runSeeds(mutation, seeds) : shared.run(seeds, { position });
  };
  const { firstSeed: from, seeds: count } = seedRange(SEEDS_MAX[system]);

  for (const bug of hunted) {
    test(`${bug.name} is found by a seed that passes without it`, { timeout: HUNT_MS_MAX }, async (t) => {
      const { found, seeds } = await run(bug, seedsOf({ from, count }));
      assert.ok(
        found,
        `${bug.name} survived ${seeds} seeds; if it has become rare, name its test in catching-tests.ts`,
      );
      t.diagnostic(`${bug.name}: seed ${found.seed}, ${found.oracle}: ${found.rule}`);
      // In the same worker, so this also shows that no earlier bug has left damage behind.
      const { found: anyway } = await shared.run([found.seed]);
      assert.equal(anyway, undefined, `replay: keelson simulate --system ${system} --seed ${found.seed}`);
    });
  }

  for (const control of harmless) {
    test(`${control.name} is no bug, and fails no seed`, async () => {
      assert.equal((await run(control, seedsOf({ from, count: CONTROL_SEEDS[system] }))).found, undefined);
    });
  }

  for (const { name, patches } of bugs) {
    const named = testOf.get(name);
    if (named !== undefined) test(`${name} is caught by ${named.file}`, () => assertCatches({ patches, test: named }));
  }
}
