// Checks that the injected bugs of one simulated system are found by its seeds.
//
//   KEELSON_SEEDS=5001..9000   uses these seeds instead, which imitates a change in the simulator's random choices
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { seedRange } from "../support/seed-range.ts";
import { controls, plantedBugs } from "./catalogue/index.ts";
import type { Mutation, System } from "./planted-bug.ts";
import { type BlockResult, PatchedSystem, runSeeds, seedsOf } from "./seed-block.ts";
import { behindSwitch } from "./switched-patches.ts";

/**
 * The maximum number of seeds per bug. The search stops at the first detection, so a high limit costs nothing. A bug
 * that 1 in 50 seeds detects survives 1,000 seeds with a probability of 1 in 600 million.
 */
const SEEDS_MAX: Readonly<Record<System, number>> = { core: 5000, members: 2000, join: 2000, full: 1000 };
/** The number of seeds to run for each control (a harmless change). */
const CONTROL_SEEDS: Readonly<Record<System, number>> = { core: 20, members: 4, join: 4, full: 4 };
/**
 * An unlucky search on a slow machine must not time out. With Infinity, Node would apply the runner's shorter default.
 */
const HUNT_MS_MAX = 1_800_000;

/** Declares a test for each injected bug and each harmless change of this system. */
export function checkSystem(system: System): void {
  const isOwn = (mutation: Mutation): boolean => (mutation.system ?? "core") === system;
  const bugs = plantedBugs.filter(isOwn).filter(({ needsScenario }) => !needsScenario);
  const harmless = controls.filter(isOwn).filter(({ patches }) => patches.length > 0);

  const { patches, positions } = behindSwitch([...bugs, ...harmless]);
  const shared = new PatchedSystem({ patches, system });
  after(() => shared[Symbol.dispose]());
  const run = (mutation: Mutation, seeds: readonly string[]): Promise<BlockResult> => {
    const position = positions.get(mutation);
    return position === undefined ? runSeeds(mutation, seeds) : shared.run(seeds, { position });
  };
  const { firstSeed: from, seeds: count } = seedRange(SEEDS_MAX[system]);

  for (const bug of bugs) {
    test(`injected bug ${bug.name} is found by a seed that otherwise passes`, { timeout: HUNT_MS_MAX }, async (t) => {
      const pinned = bug.seed === undefined || process.env["KEELSON_SEEDS"] !== undefined ? [] : [`${bug.seed}`];
      const { found, seeds } = await run(bug, [...pinned, ...seedsOf({ from, count })]);
      assert.ok(found, `${bug.name} survived ${seeds} seeds; see "Rare bugs" in test/mutations/README.md`);
      t.diagnostic(`${bug.name}: seed ${found.seed}, ${found.oracle}: ${found.rule}`);
      // This runs in the same worker, so it also shows that no earlier bug has corrupted the worker's state.
      const { found: anyway } = await shared.run([found.seed]);
      assert.equal(anyway, undefined, `replay: keelson simulate --system ${system} --seed ${found.seed}`);
    });
  }

  for (const control of harmless) {
    test(`harmless change ${control.name} causes no violation`, async () => {
      assert.equal((await run(control, seedsOf({ from, count: CONTROL_SEEDS[system] }))).found, undefined);
    });
  }
}
