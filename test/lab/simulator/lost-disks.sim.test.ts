// The simulator erases a disk only if the cluster can do without it. Otherwise the liveness phase would blame Raft for
// a lost quorum.
import assert from "node:assert/strict";
import test from "node:test";
import { type Decision, defaultSettings, runScenario } from "../../../src/lab/simulator/index.ts";

/**
 * Crashes the leader n2 while it writes its own removal, which makes n1 essential for a quorum. Then tries to wipe n1's
 * disk, and returns the number of disks that were wiped.
 */
function disksLost({ damage, wipeAt }: { damage: number; wipeAt: number }, more: readonly Decision[] = []) {
  const { violation, coverage } = runScenario({
    seed: "1",
    liveness: true,
    settings: {
      ...defaultSettings,
      network: { ...defaultSettings.network, delayMs: 50 },
      process: { ...defaultSettings.process, syncMs: 20 },
      safetyMs: 6000,
    },
    decisions: [
      { at: 10, type: "campaign", node: "n2" },
      ...more,
      { at: 1000, type: "membership", node: "n2", changes: [{ type: "remove", id: "n2" }] },
      { at: 1010, type: "crash", node: "n2", downMs: 100, damage },
      { at: wipeAt, type: "wipe", node: "n1" },
    ],
  });
  assert.equal(violation, undefined, `damage ${damage}`);
  return coverage["disks lost"] ?? 0;
}

const DAMAGES = [1, 2, 3, 4, 5, 6, 7, 8];
const ISOLATED: Decision[] = [
  { at: 990, type: "partition", cut: ["n2>n1", "n2>n3"] },
  { at: 1100, type: "partition", cut: [] },
];

test("the simulator does not wipe a disk that an in-flight configuration needs for its quorum", () => {
  for (const damage of DAMAGES) assert.equal(disksLost({ damage, wipeAt: 1020 }), 0);
});

test("the simulator does not wipe a disk needed by a configuration that may have survived a crash", () => {
  for (const damage of DAMAGES) assert.equal(disksLost({ damage, wipeAt: 1020 }, ISOLATED), 0);
});

test("the simulator wipes a disk once a later leader has superseded the configuration that needed it", () => {
  for (const damage of DAMAGES) assert.equal(disksLost({ damage, wipeAt: 5000 }, ISOLATED.slice(0, 1)), 1);
});
