// Tests the rows of "What each failure costs" in docs/guarantees.md that random runs of the simulated system `join`
// never reach, or exempt from their checks. The system's safety rules apply to these runs too.
import assert from "node:assert/strict";
import { WatchedDirectory } from "../../../src/lab/join/directory.ts";
import { idOn } from "../../../src/lab/join/episode-context.ts";
import type { JoinMachine } from "../../../src/lab/join/machine.ts";
import { awaitRecovery } from "../../../src/lab/join/recovery.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import { checkThroughout, type VirtualWait } from "../../../src/lab/join/waiting.ts";
import { episode } from "./episode.ts";

/** Longer than an initial member waits for its peers, and longer than a restarted member delays an election. */
const WATCHED_MS = 15_000;

/** Restarts the machines together, and calls `change` for each while all are down. */
function reboot(stage: JoinStage, machines: readonly JoinMachine[], change: (machine: JoinMachine) => void): void {
  const starts = machines.map((machine) => machine.crash("reboot", stage.timeline.random("reboot")));
  for (const machine of machines) change(machine);
  for (const start of starts) start();
}

function move(machine: JoinMachine): void {
  machine.move();
  (machine.directory.identity ?? assert.fail(`${machine.name} has no identity`)).needsNewEpoch = true;
}

function wipe(machine: JoinMachine): void {
  machine.directory = new WatchedDirectory();
}

/** Fails if a write that begins from now on is acknowledged, or if one of the machines starts its member. */
function* requireWaiting(stage: JoinStage, machines: readonly JoinMachine[]): VirtualWait {
  const sinceMs = stage.nowMs;
  yield* checkThroughout(stage, WATCHED_MS, () => {
    assert.ok(stage.writes.lastAcknowledgedBeganMs < sinceMs, "a write is acknowledged");
    for (const { name, member } of machines) assert.ok(member === undefined, `${name} has started its member`);
  });
}

episode("a majority with new addresses waits until the last voter moves, and keeps its member IDs", function* (stage) {
  const [ids, majority] = [stage.machines.map(idOn), stage.machines.slice(1)];
  reboot(stage, majority, move);
  yield* requireWaiting(stage, majority);
  reboot(stage, stage.machines.slice(0, 1), move);
  reboot(stage, majority, () => undefined); // restart them, so that their flags include the last voter's new address
  yield* awaitRecovery(stage);
  assert.equal(stage.counts["runs with an exclusion"], 0);
  assert.deepEqual(stage.machines.map(idOn), ids);
});

episode(
  "without automatic membership, a cluster is unavailable after all its addresses change",
  function* (stage) {
    reboot(stage, stage.machines, (machine) => machine.move());
    yield* checkThroughout(stage, WATCHED_MS, () => {
      assert.equal(stage.leaderOf()?.name, undefined, "a leader is elected");
    });
    for (const { name, member } of stage.machines)
      assert.equal(member?.isReady, false, `${name} runs, and isn't ready`);
  },
  { isAuto: false },
);

episode("a majority with wiped disks does not bootstrap while the only member with data is down", function* (stage) {
  const [survivor = assert.fail(), ...majority] = stage.machines;
  const start = survivor.crash("power failure", stage.timeline.random("crash"));
  reboot(stage, majority, wipe);
  yield* requireWaiting(stage, majority);
  start();
  yield* requireWaiting(stage, majority);
});

episode("when every disk is lost, an empty cluster is bootstrapped with a new ID", function* (stage) {
  reboot(stage, stage.machines, wipe);
  yield* awaitRecovery(stage);
  const [lost, begun = assert.fail("no cluster was bootstrapped")] = stage.judge.clusters;
  assert.notEqual(begun.id, lost?.id);
  assert.notDeepEqual(lost?.acknowledged, []);
  for (const { member } of stage.machines) {
    const { store } = member?.replicated.watchable ?? assert.fail("a host is not a member");
    for (const key of lost?.acknowledged ?? []) assert.equal(store.countKeys({ key: Buffer.from(key) }), 0);
  }
});
