// Runs each final scenario ("last episode") of the simulated system `join`, including cases that affect several
// members. The seed chooses only the affected members and the delays.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { EpisodeKind, JoinCounterName } from "../../../src/lab/join/coverage-counters.ts";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import { searchSeeds } from "../../support/seed-range.ts";
import { THREE_CALM_HOSTS } from "./calm-plan.ts";

async function reach(situations: readonly JoinCounterName[], changes: Partial<JoinPlan>): Promise<void> {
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

function play(lastEpisode: EpisodeKind, ...situations: readonly JoinCounterName[]): Promise<void> {
  return reach([`episodes: ${lastEpisode}`, "episodes that hit several members", ...situations], {
    lastEpisode,
    sizes: [{ atMs: 0, hosts: 5, initialPeers: 5 }],
  });
}

test("join simulation: divergence is detected when the newest restored volume starts last", () =>
  play("restored volumes, the newest last", "members that fork", "waits: forked"));
test("join simulation: all restored volumes start together", () => play("restored volumes, all together"));
test("join simulation: data volumes are mounted after their members start", () =>
  play("late volumes", "volumes mounted under a waiting member"));
test("join simulation: members wait for WAL disks that are mounted late", () => play("late log disks", "waits: mount"));
test("join simulation: a member is replaced if its WAL disk is mounted after the timeout", () =>
  play("a log disk later than the wait", "starts: replacement of damaged or moved data"));
test("join simulation: corrupt members wait once the repair budget is exhausted", () =>
  play("damage beyond the budget", "waits: budget", "corrupt members that leave and wait"));
test("join simulation: a repair waits if there is not enough disk space", () =>
  play("no room for a repair", "waits: no-room"));
test("join simulation: members fail to start with a faulty release", () =>
  play("a faulty release", "starts: failed by a faulty release"));
test("join simulation: removed machines that return wait instead of joining", () =>
  play("removed machines return", "waits: surplus"));

for (const isAuto of [true, false]) {
  const mode = isAuto ? "with" : "without";
  test(`join simulation: a lost cluster is forced, and recovered again, ${mode} automatic membership`, () =>
    reach(["recoveries: from a recovered cluster", "recoveries: faults"], {
      isAuto,
      lastEpisode: "a lost quorum and --force-new-cluster",
    }));
  test(`join simulation: a lost cluster is restored twice from one backup ${mode} automatic membership`, () =>
    reach(["recoveries: again from the same data", "recoveries: from data that lacks acknowledged writes"], {
      isAuto,
      lastEpisode: "a lost quorum and a restore",
    }));
}

test("join simulation: divergence is detected without automatic membership", () =>
  reach(["members that fork"], { isAuto: false, lastEpisode: "restored volumes, the newest last" }));

test("join simulation: all restored volumes start together without automatic membership", async () => {
  // The older volumes could win only if they start first, which depends on the seed.
  for (let seed = 1; seed <= 8; seed++) {
    const plan = {
      ...THREE_CALM_HOSTS,
      faultsMs: 4000,
      isAuto: false,
      lastEpisode: "restored volumes, all together",
    } as const;
    const { violation, coverage } = await simulateJoinSeed(`${seed}`, { plan });
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.rule}: ${violation?.detail}`);
    assert.equal(coverage["episodes: restored volumes, all together"], 1);
  }
});
