// Seeds of the system `join` that reach a rare situation. When the simulator's draws change, they may reach it no more.
import assert from "node:assert/strict";
import { test } from "node:test";
import { simulateJoinSeed } from "../../../src/lab/join/index.ts";

const SITUATIONS = {
  2900: "the leader gets a new address while its entries travel on a follower's connection",
  5317: "a volume is rolled back to before all members moved",
};

for (const [seed, situation] of Object.entries(SITUATIONS)) {
  test(`no rule breaks when ${situation}`, async () => {
    const { violation } = await simulateJoinSeed(seed, {});
    assert.equal(violation, undefined, `replay: keelson simulate --system join --seed ${seed}`);
  });
}
