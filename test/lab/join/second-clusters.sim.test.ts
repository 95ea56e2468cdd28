// Stages the accidents that create a second cluster. The simulator's own rules check the members.
import assert from "node:assert/strict";
import { WatchedDirectory } from "../../../src/lab/join/directory.ts";
import { idOn } from "../../../src/lab/join/episode-context.ts";
import type { JoinPlan } from "../../../src/lab/join/plan.ts";
import { bootstrapAgain, LONG_OUTAGE_MS, split } from "../../../src/lab/join/second-clusters.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import { type VirtualWait, wait } from "../../../src/lab/join/waiting.ts";
import { episode } from "./episode.ts";

const GROWN_BY_HAND: Partial<JoinPlan> = {
  isAuto: false,
  sizes: [
    { atMs: 0, hosts: 1, initialPeers: 1 },
    { atMs: 0, hosts: 3, initialPeers: 3 },
  ],
};

/** The first machine is the minority. */
function sceneOf(stage: JoinStage) {
  const [first = assert.fail(), ...majority] = stage.machines;
  return { stage, random: stage.timeline.random("episode"), minority: [first] as const, majority };
}

function* splitFirstMember(stage: JoinStage, accident: "wipe" | "restore" | "force"): VirtualWait {
  const scene = sceneOf(stage);
  yield* split(scene, { accident, victim: scene.minority[0], outageMs: LONG_OUTAGE_MS });
  assert.equal(stage.counts["split members that stop serving"], 1);
  assert.equal(stage.counts["excluded: a directory of another cluster or epoch"], 0);
  // A forced member is cut off at first.
  if (accident !== "force") assert.equal(stage.counts["runs with an exclusion"], 0);
}

episode(
  "the first member of a grown cluster acknowledges no write after it loses its disk",
  (stage) => splitFirstMember(stage, "wipe"),
  GROWN_BY_HAND,
);

episode("a member that is restored alone acknowledges no write with auto", (stage) =>
  splitFirstMember(stage, "restore"),
);

episode(
  "a member that is restored alone acknowledges no write without auto",
  (stage) => splitFirstMember(stage, "restore"),
  { isAuto: false },
);

for (const isAuto of [true, false])
  episode(
    `a forced member stops serving when its cluster returns ${isAuto ? "with" : "without"} auto`,
    (stage) => splitFirstMember(stage, "force"),
    { isAuto },
  );

episode("an unrelated single member at a reused address keeps serving", function* (stage) {
  const { minority, random } = sceneOf(stage);
  const [machine] = minority;
  machine.reboot("another cluster", random);
  machine.directory = new WatchedDirectory();
  machine.operatorError = { type: "other cluster", differs: "token" };
  yield* wait(stage, 2 * LONG_OUTAGE_MS);
  assert.equal(machine.server?.member?.isReady, true);
});

episode("a second bootstrap does not overwrite the surviving member", (stage) => bootstrapAgain(sceneOf(stage)), {
  isAuto: false,
  hasShortLogs: true,
});

episode(
  "a restarting sole voter keeps serving if a member returns whose removal is not in the store yet",
  function* (stage) {
    const random = stage.timeline.random("episode");
    const leader = stage.leaderOf() ?? assert.fail();
    const removed = stage.machines.find((machine) => machine !== leader) ?? assert.fail();
    const id = idOn(removed);
    const startRemoved = removed.crash("away", random);
    leader.diskCondition.storeHangs = true;
    stage.judge.manuallyRemoved.add(id);
    stage.runOperatorCommand({ type: "member-remove", id, by: "cluster" }, removed);
    while (stage.judge.clusters.at(-1)?.isMember(id)) yield;
    const startLeader = leader.crash("crash", random);
    leader.diskCondition.storeHangs = false;
    startRemoved();
    yield* wait(stage, 1000);
    startLeader();
    yield* wait(stage, 3000);
    assert.equal(leader.member?.replicated.availability.outage, undefined);
    assert.equal(leader.member?.isReady, true);
  },
  { sizes: [{ atMs: 0, hosts: 2, initialPeers: 2 }] },
);
