// Scripted scenarios (episodes) in which the automatic replacement of a member must be delayed or prevented.
import path from "node:path";
import { nodeIdOf } from "../../db/replica/index.ts";
import { members } from "../../raft/index.ts";
import { DATA_LAYOUT, flipBit } from "../engine/index.ts";
import { DATA_DIRECTORY } from "./directory.ts";
import { type EpisodeContext, idOn, pickVictims, recordVictimCoverage, throwViolation } from "./episode-context.ts";
import type { JoinMachine } from "./machine.ts";
import { awaitRecovery } from "./recovery.ts";
import type { JoinStage } from "./stage.ts";
import { checkThroughout, expectEventually, type VirtualWait, wait } from "./waiting.ts";

const RULE = "repairs have limits";
const SIZE_RULE = "a removed member waits while the cluster has its size";
const REPAIR_BUDGET = 3;
/** How long to check that no replacement happens: several times the normal delay before a replacement starts. */
const OBSERVATION_MS = 4000;
/** Shorter than the silence after which a voter counts as dead. */
const RESTART_MS_MAX = 1000;

/**
 * Corrupts members four times. A member is repaired at most three times in 24 hours, so these members must wait until
 * the operator allows more repairs.
 */
export function* damageBeyondBudget(scene: EpisodeContext): VirtualWait {
  const { stage, random } = scene;
  const victims = recordVictimCoverage(stage, scene.minority);
  const movedAsideMax = random.chance(1 / 3) ? undefined : random.pick([0, 2]);
  for (const machine of victims) machine.settings = { ...machine.settings, movedAsideMax };
  for (let left = REPAIR_BUDGET; left > 0; left--) {
    for (const machine of victims) corruptLog(scene, machine);
    yield* awaitRecovery(stage);
  }
  for (const machine of victims) checkQuarantineCount(machine, movedAsideMax);
  if (victims.length === 1 && random.chance(0.5)) yield* raiseCorruptAlarm(scene, victims[0]);
  else for (const machine of victims) corruptLog(scene, machine);
  yield* requireWait(scene, victims, "budget");
  for (const { directory } of victims) directory.resetRepairBudget();
  yield* awaitRecovery(stage);
}

/** A repair needs space for a second copy of the data, so these members must wait until the operator frees space. */
export function* damageWithoutSpace(scene: EpisodeContext): VirtualWait {
  const victims = recordVictimCoverage(scene.stage, scene.minority);
  for (const machine of victims) {
    machine.directory.files.isTight = true;
    corruptLog(scene, machine);
  }
  yield* requireWait(scene, victims, "no-room");
  for (const { directory } of victims) directory.files.isTight = false;
  yield* awaitRecovery(scene.stage);
}

/**
 * Rolls out a release that cannot open intact stores, and rolls it back after its members have failed to start a few
 * times. No member may be replaced.
 */
export function* rollOutFaultyRelease(scene: EpisodeContext): VirtualWait {
  const { stage, random } = scene;
  const ids = new Map(pickVictims(scene).map((machine) => [machine, idOn(machine)]));
  for (const isFaultyRelease of [true, false]) {
    for (const machine of ids.keys()) {
      machine.isFaultyRelease = isFaultyRelease;
      machine.reboot("another release", random);
    }
    yield* wait(stage, OBSERVATION_MS);
  }
  yield* awaitRecovery(stage);
  for (const [machine, id] of ids)
    if (idOn(machine) !== id) throwViolation(RULE, `${machine.name} is replaced, although its data was intact`);
}

/**
 * Lowers --cluster-size, kills the surplus machines, waits for their removal, and then restarts them. These machines
 * must wait as spares. They must not join while a voter is merely restarting, but must join when a voter fails
 * permanently.
 */
export function* returnAfterRemoval(scene: EpisodeContext): VirtualWait {
  const { stage, random, minority } = scene;
  const { machines, judge } = stage;
  const victims = recordVictimCoverage(stage, minority.slice(0, machines.length - 3));
  const [restarted, dying] = machines.filter((machine) => !victims.includes(machine));
  if (restarted === undefined || dying === undefined) return;
  const size = machines.length - victims.length;
  for (const machine of [...victims, dying]) judge.manuallyRemoved.add(idOn(machine));
  yield* setSize(scene, size);
  const boots = victims.map((machine) => machine.crash("death", random));
  yield* expectEventually(
    stage,
    { rule: SIZE_RULE, expected: "the dead voters are removed" },
    () => memberCount(stage) === size,
  );
  for (const boot of boots) boot();
  const requireSize = (): void => {
    if (memberCount(stage) > size) throwViolation(SIZE_RULE, `the cluster has more than ${size} members again`);
  };
  yield* expectEventually(stage, { rule: SIZE_RULE, expected: "the removed members wait" }, () => {
    requireSize();
    return victims.every(({ waitCause }) => waitCause === "surplus");
  });
  stage.timeline.queue.after(random.float() * RESTART_MS_MAX, restarted.crash("restart", random));
  yield* checkThroughout(stage, OBSERVATION_MS, requireSize);
  const revive = dying.crash("death", random);
  yield* expectEventually(
    stage,
    { rule: SIZE_RULE, expected: "a removed member takes the place of a dead voter" },
    () => victims.some(({ member }) => member?.isReady),
  );
  revive();
  yield* setSize(scene, machines.length);
}

function* setSize({ stage, random }: EpisodeContext, clusterSize: number): VirtualWait {
  for (const machine of stage.machines) {
    machine.settings = { ...machine.settings, clusterSize };
    machine.reboot("new flags", random);
  }
  yield* awaitRecovery(stage);
}

function memberCount({ judge }: JoinStage): number {
  const cluster = judge.clusters.at(-1);
  return cluster === undefined ? 0 : members(cluster.membership).length;
}

function corruptLog({ random }: EpisodeContext, machine: JoinMachine): void {
  const restart = machine.crash("a flipped bit", random);
  flipBit(machine.directory.files, DATA_LAYOUT.wal, random);
  machine.directory.markForReplacement("damaged");
  restart();
}

/** Raises a CORRUPT alarm. It blocks all writes, so it must be cleared even if its member cannot be replaced. */
function* raiseCorruptAlarm({ stage }: EpisodeContext, machine: JoinMachine): VirtualWait {
  const alarm = { memberId: idOn(machine), type: "corrupt" } as const;
  const replica = () => stage.leaderOf()?.member?.replicated.replica;
  const isListed = (): boolean => replica()?.raftStatus().membership.voters.includes(nodeIdOf(alarm.memberId)) ?? true;
  const hasAlarm = (): boolean =>
    replica()
      ?.alarms()
      .some(({ type }) => type === "corrupt") ?? true;
  const expected = `the corrupt member on ${machine.name} has left, and its alarm is cleared`;
  for (const _ of expectEventually(stage, { rule: RULE, expected }, () => !isListed() && !hasAlarm())) {
    if (!hasAlarm()) stage.runOperatorCommand({ type: "alarm", action: "activate", alarm, by: "cluster" }, machine);
    yield;
  }
  stage.counts["corrupt members that leave and wait"]++;
}

/** Fails unless the victims start waiting because of `cause`, and keep their member ids even after a restart. */
function* requireWait(
  { stage, random }: EpisodeContext,
  victims: readonly JoinMachine[],
  cause: "budget" | "no-room",
): VirtualWait {
  const ids = victims.map(idOn);
  const requireNotReplaced = (): void => {
    const replaced = victims.find((machine, at) => idOn(machine) !== ids[at]);
    if (replaced !== undefined) throwViolation(RULE, `${replaced.name} is replaced, although it must wait: ${cause}`);
  };
  yield* expectEventually(stage, { rule: RULE, expected: `the members postpone their repair (${cause})` }, () => {
    requireNotReplaced();
    return victims.every(({ waitCause }) => waitCause === cause);
  });
  for (const machine of victims) machine.reboot("restart", random);
  yield* checkThroughout(stage, OBSERVATION_MS, requireNotReplaced);
}

/** Checks the number of quarantined directories. After a repair for corruption, the newest is always kept. */
function checkQuarantineCount({ name, directory: { files } }: JoinMachine, max: number | undefined): void {
  const copies = files
    .list(DATA_DIRECTORY)
    .filter((entry) => entry.startsWith("member.") && files.exists(path.join(DATA_DIRECTORY, entry, "identity.json")));
  const isRight = max === undefined ? copies.length >= REPAIR_BUDGET : copies.length === Math.max(1, max);
  if (!isRight)
    throwViolation(RULE, `${name} has ${copies.length} quarantined directories, with --max-moved-aside=${max ?? -1}`);
}
