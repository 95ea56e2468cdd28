// Each last episode of the system `join`, on one member and on several. A seed only chooses the victims and the delays.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import type { EpisodeKind, JoinSituation } from "../../../src/lab/join/situations.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { THREE_CALM_HOSTS } from "./calm-plan.ts";

/** What each episode must reach, beside several victims at once. */
const SITUATIONS: Readonly<Record<EpisodeKind, readonly JoinSituation[]>> = {
  "restored volumes, the newest last": ["members that fork", "waits: forked"],
  "restored volumes, all together": [],
  "late volumes": ["volumes mounted under a waiting member"],
  "late log disks": ["waits: mount"],
  "a log disk later than the wait": ["starts: replacement of damaged or moved data"],
  "damage beyond the budget": ["waits: budget", "corrupt members that leave and wait"],
  "no room for a repair": ["waits: no-room"],
  "a faulty release": ["starts: failed by a faulty release"],
  "removed machines return": ["waits: surplus"],
};

async function reach(situations: readonly JoinSituation[], changes: Partial<JoinPlan>): Promise<void> {
  const missing = new Set(situations);
  await searchSeeds(situations.join(", "), 40, async (seed) => {
    const { violation, coverage } = await simulateJoinSeed(`${seed}`, {
      plan: { ...THREE_CALM_HOSTS, faultsMs: 4000, ...changes },
    });
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.rule}: ${violation?.detail}`);
    for (const situation of missing) if (coverage[situation]) missing.delete(situation);
    return missing.size === 0;
  });
}

for (const lastEpisode of Object.keys(SITUATIONS) as EpisodeKind[])
  test(lastEpisode, () =>
    reach([`episodes: ${lastEpisode}`, "episodes that hit several members", ...SITUATIONS[lastEpisode]], {
      lastEpisode,
      sizes: [{ atMs: 0, hosts: 5, initialPeers: 5 }],
    }),
  );

test("a fork without auto", () =>
  reach(["members that fork"], { isAuto: false, lastEpisode: "restored volumes, the newest last" }));
