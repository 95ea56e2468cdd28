// Which side of a split serves, in the cases that take minutes or need an exact order of events.
import assert from "node:assert/strict";
import { ESTABLISHED_MS } from "../../../src/db/join/index.ts";
import { WatchedDirectory } from "../../../src/lab/join/directory.ts";
import type { JoinMachine } from "../../../src/lab/join/machine.ts";
import { split } from "../../../src/lab/join/second-clusters.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import { checkThroughout, type VirtualWait, wait } from "../../../src/lab/join/waiting.ts";
import { episode } from "./episode.ts";

/** Longer than the first election after a restart. */
const ELECTED_MS = 14_000;
const MANUAL = { isAuto: false };

const memberOn = ({ server }: JoinMachine) => server?.member?.replicated;
const leads = (machine: JoinMachine): boolean => memberOn(machine)?.replica.role === "leader";
const serves = (machine: JoinMachine): boolean =>
  leads(machine) && memberOn(machine)?.availability.outage === undefined;

/** Stops a machine, and returns the function that starts it again. */
function stop(stage: JoinStage, machine: JoinMachine): () => void {
  return machine.crash("stopped", stage.timeline.random("episode"));
}

/** Restarts a machine as a cluster of its own. */
function* recover(stage: JoinStage, machine: JoinMachine, how: "restore" | "force"): VirtualWait {
  const start = stop(stage, machine);
  if (how === "restore") machine.directory = new WatchedDirectory();
  machine.operatorError = how === "restore" ? { type: how } : { type: how, despiteLeader: false };
  start();
  while (!machine.directory.isSplit || !leads(machine)) yield;
}

/** Rolls a follower back until the leader has detected that. Returns the function that starts the lagging third member. */
function* detectRollback(stage: JoinStage, rolledBack: JoinMachine, lagging: JoinMachine): Generator<void, () => void> {
  const startLagging = stop(stage, lagging);
  const volume = rolledBack.directory.files.copy();
  yield* wait(stage, 3000);
  const knownInTerm = memberOn(rolledBack)?.replica.term ?? assert.fail();
  const start = stop(stage, rolledBack);
  rolledBack.directory.rollBack(volume, { knownInTerm });
  start();
  yield* wait(stage, 4000);
  assert.notEqual(rolledBack.directory.identity?.detectedRollback, undefined);
  return startLagging;
}

function leaderFirst({ machines }: JoinStage): readonly [JoinMachine, JoinMachine, JoinMachine] {
  const [a = assert.fail(), b = assert.fail(), c = assert.fail()] = machines.toSorted(
    (one, other) => Number(leads(other)) - Number(leads(one)),
  );
  return [a, b, c];
}

for (const [how, isAuto, hosts] of [
  ["restore", false, 3],
  ["force", true, 5],
] as const) {
  const plan = { isAuto, sizes: [{ atMs: 0, hosts, initialPeers: hosts }] };

  episode(
    `after a ${how} on one of ${hosts} stopped members, it yields before the others have a leader`,
    function* (stage) {
      const [victim = assert.fail()] = stage.machines;
      const random = stage.timeline.random("episode");
      for (const _ of split({ stage, random }, { accident: how, victim, outageMs: 0, stopsAll: true })) {
        if (stage.splitMembers.hasStopped(victim)) return assert.equal(stage.leaderOf(), undefined);
        yield;
      }
    },
    plan,
  );

  episode(
    `five minutes after a ${how}, the old members of ${hosts} wait while their successor runs`,
    function* (stage) {
      const [successor = assert.fail(), ...old] = stage.machines;
      const starts = old.map((machine) => stop(stage, machine));
      yield* recover(stage, successor, how);
      yield* wait(stage, ESTABLISHED_MS + 2000);
      // All machines restart, and the old members are the first.
      const startSuccessor = stop(stage, successor);
      for (const start of starts) start();
      yield* wait(stage, 3000);
      startSuccessor();
      yield* checkThroughout(stage, 2 * ELECTED_MS, () => assert.equal(stage.leaderOf(), undefined));
      assert.deepEqual([serves(successor), old.every(({ isSuperseded }) => isSuperseded)], [true, true]);
      stop(stage, successor);
      yield* wait(stage, ELECTED_MS);
      assert.ok(old.some(serves));
    },
    plan,
  );
}

episode(
  "a founder that has served an empty database for five minutes yields to a majority, but not to one peer",
  function* (stage) {
    const [founder = assert.fail(), ...others] = stage.machines;
    const [startFounder, startSecond, startThird] = [founder, ...others].map((machine) => stop(stage, machine));
    founder.directory = new WatchedDirectory();
    startFounder?.();
    yield* wait(stage, ESTABLISHED_MS + 3000);
    startSecond?.();
    yield* wait(stage, 3000);
    assert.deepEqual([serves(founder), founder.server?.member?.peers.hasConflict], [true, true]);
    startThird?.();
    yield* wait(stage, 3000);
    assert.deepEqual([serves(founder), stage.leaderOf()], [false, undefined]);
  },
  {
    ...MANUAL,
    sizes: [
      { atMs: 0, hosts: 1, initialPeers: 1 },
      { atMs: 0, hosts: 3, initialPeers: 3 },
    ],
  },
);

episode(
  "a detected rollback elects no leader after a restart, and is no majority that stops a forced member",
  function* (stage) {
    const [leader, rolledBack, lagging] = leaderFirst(stage);
    const startLagging = yield* detectRollback(stage, rolledBack, lagging);
    const startLeader = stop(stage, leader);
    stop(stage, rolledBack)();
    startLagging();
    yield* checkThroughout(stage, 2 * ELECTED_MS, () => assert.equal(stage.leaderOf(), undefined));
    startLeader();
    yield* recover(stage, leader, "force");
    yield* wait(stage, 2000);
    yield* checkThroughout(stage, 2 * ELECTED_MS, () => assert.ok(serves(leader)));
    assert.equal(stage.counts["excluded: an older volume that no leader notices"], 0);
  },
  MANUAL,
);

episode(
  "forcing is rejected if a voter that lacks entries can elect a peer that has them",
  function* (stage) {
    const [leader, lacking, forced] = leaderFirst(stage);
    const startForced = yield* detectRollback(stage, lacking, forced);
    for (const start of [leader, lacking].map((machine) => stop(stage, machine))) start();
    yield* wait(stage, 2000);
    forced.operatorError = { type: "force", despiteLeader: false };
    startForced();
    yield* checkThroughout(stage, 5000, () => assert.ok(!forced.directory.isSplit));
    assert.ok(stage.haveRefused.has(forced));
  },
  MANUAL,
);

episode(
  "a leader that cannot commit without its rolled-back follower does not stop a restored member",
  function* (stage) {
    const [leader, rolledBack, restored] = leaderFirst(stage);
    (yield* detectRollback(stage, rolledBack, restored))();
    yield* recover(stage, restored, "restore");
    yield* wait(stage, ELECTED_MS);
    yield* checkThroughout(stage, ELECTED_MS, () => assert.ok(leads(leader) && serves(restored)));
  },
  MANUAL,
);
