// Runs each final scenario ("last episode") of the simulated system `join`, including cases that affect several
// members. The seed chooses only the affected members and the delays.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import type { EpisodeKind, JoinSituation } from "../../../src/lab/join/situations.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { THREE_CALM_HOSTS } from "./calm-plan.ts";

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

function play(lastEpisode: EpisodeKind, ...situations: readonly JoinSituation[]): Promise<void> {
  return reach([`episodes: ${lastEpisode}`, "episodes that hit several members", ...situations], {
    lastEpisode,
    sizes: [{ atMs: 0, hosts: 5, initialPeers: 5 }],
  });
}

test("restored volumes, the newest last", () =>
  play("restored volumes, the newest last", "members that fork", "waits: forked"));
test("restored volumes, all together", () => play("restored volumes, all together"));
test("late volumes", () => play("late volumes", "volumes mounted under a waiting member"));
test("late log disks", () => play("late log disks", "waits: mount"));
test("a log disk later than the wait", () =>
  play("a log disk later than the wait", "starts: replacement of damaged or moved data"));
test("damage beyond the budget", () =>
  play("damage beyond the budget", "waits: budget", "corrupt members that leave and wait"));
test("no room for a repair", () => play("no room for a repair", "waits: no-room"));
test("a faulty release", () => play("a faulty release", "starts: failed by a faulty release"));
test("removed machines return", () => play("removed machines return", "waits: surplus"));

test("a fork without auto", () =>
  reach(["members that fork"], { isAuto: false, lastEpisode: "restored volumes, the newest last" }));
