// Tests situations of the simulated system `join` that few seeds reach. Each has a fixed plan, and the seed chooses
// only the affected member and the delays.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JoinCounterName } from "../../../src/lab/join/coverage-counters.ts";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { THREE_CALM_HOSTS } from "./calm-plan.ts";

/** Runs seeds until one reaches this exclusion, a case that needs manual intervention. All seeds must pass. */
async function reachExclusion(exclusion: JoinCounterName, changes: Partial<JoinPlan>): Promise<void> {
  await searchSeeds(exclusion, 60, async (seed) => {
    const { violation, coverage } = await simulateJoinSeed(`${seed}`, { plan: { ...THREE_CALM_HOSTS, ...changes } });
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.rule}: ${violation?.detail}`);
    if (coverage[exclusion] === 0) return false;
    assert.deepEqual([coverage["runs with an exclusion"], coverage["runs that end with every host a voter"]], [1, 1]);
    return true;
  });
}

// The snapshot of the volume is taken at once, and restored when the moved cluster has a leader.
test("the simulated operator wipes a volume that is rolled back to before all addresses changed", () =>
  reachExclusion("excluded: a directory of another cluster or epoch", {
    incidents: [
      { atMs: 6000, kind: "an older volume" },
      { atMs: 6000, kind: "all addresses changed" },
    ],
  }));

test("the simulated operator restarts the other members when the only initial peer changes its address", () =>
  reachExclusion("excluded: a moved member that is its own only seed", {
    sizes: [{ atMs: 0, hosts: 3, initialPeers: 1 }],
    faultsMs: 8000,
    incidents: [{ atMs: 7000, kind: "a new address" }],
  }));

// The snapshot of the volume is taken while its member is alone. It is restored once a crash has changed the leader.
test("a volume that is rolled back to before its cluster had other members stops serving, without an exclusion", async () => {
  await searchSeeds("a rolled-back sole voter", 60, async (seed) => {
    const plan: JoinPlan = {
      ...THREE_CALM_HOSTS,
      sizes: [
        { atMs: 0, hosts: 1, initialPeers: 1 },
        { atMs: 4000, hosts: 3, initialPeers: 3 },
      ],
      faultsMs: 16_000,
      faults: [
        { atMs: 8000, kind: "crash" },
        { atMs: 10_000, kind: "crash" },
      ],
      incidents: [{ atMs: 0, kind: "an older volume" }],
    };
    const { violation, coverage } = await simulateJoinSeed(`${seed}`, { plan });
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.rule}: ${violation?.detail}`);
    return coverage["split members that stop serving"] === 1 && coverage["runs with an exclusion"] === 0;
  });
});
