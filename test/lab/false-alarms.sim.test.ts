// Seeds on which a checker of the simulator reported correct behaviour as a violation. A change to the simulated code
// can alter a seed's run, which then no longer reaches its rare situation.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SYSTEMS } from "../../src/lab/systems/index.ts";

const SEEDS = [
  ["members", "1080005309", "the log overflows before the leader notices a follower's crash"],
  ["full", "1080002834", "slow disk syncs delay two handovers of a lock"],
  ["full", "1110000305", "a black-holed connection outlasts a short run"],
  ["full", "1110000351", "a firewall has dropped a connection attempt at the end of a short run"],
  ["join", "1080003911", "a leader loses the uncommitted entries that a rollback would discard"],
  ["join", "1080003913", "a leader transfers its leadership to a member that was rolled back"],
] as const;

for (const [system, seed, situation] of SEEDS)
  test(`${system} reports no violation if ${situation}`, async () => {
    const simulate = await SYSTEMS[system].load();
    const { violation } = await simulate(seed, {});
    assert.equal(violation, undefined, `repeat with: bin/keelson simulate --system ${system} --seed ${seed}`);
  });
