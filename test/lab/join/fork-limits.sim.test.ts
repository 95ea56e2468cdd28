// Tests the limits of detecting diverged histories ("forks"), as listed in src/raft/member-fault.ts. If a limit is
// lifted, update that list.
//
// All volumes are restored. Only the newer member's volume has the key NEWER. The two older members start first, elect
// a leader, and put the key OLDER.
import assert from "node:assert/strict";
import { encodeText } from "../../../src/base/index.ts";
import { peerClusterId } from "../../../src/db/join/index.ts";
import { idText, type ReplicatedMember } from "../../../src/db/member/index.ts";
import { DATA_LAYOUT } from "../../../src/lab/engine/index.ts";
import { WatchedDirectory } from "../../../src/lab/join/directory.ts";
import { identityOn, idOn } from "../../../src/lab/join/episode-context.ts";
import type { JoinMachine } from "../../../src/lab/join/machine.ts";
import type { JoinStage } from "../../../src/lab/join/stage.ts";
import { type VirtualWait, wait } from "../../../src/lab/join/waiting.ts";
import { episode } from "./episode.ts";

const NEWER = "newer";
const OLDER = "older";
const STEP_MS_MAX = 60_000;
/** The time for a member to persist everything that it has applied. */
const STORING_MS = 2000;
/** More elections than a restart takes. */
const TERMS_AHEAD = 5;
/** More entries than a restart and those elections append. */
const MANY_PUTS = 30;

const memberOn = ({ name, server }: JoinMachine) => server?.member?.replicated ?? assert.fail(`${name} runs no member`);
const isReady = ({ server }: JoinMachine): boolean => server?.member?.isReady === true;
const leads = ({ server }: JoinMachine): boolean => server?.member?.replicated.replica.role === "leader";
const hasForked = (machine: JoinMachine): boolean => identityOn(machine)?.forked === true;

/** Returns which of the keys NEWER and OLDER the member's store contains. */
function keysOn(machine: JoinMachine): readonly string[] {
  return [NEWER, OLDER].filter((key) => memberOn(machine).watchable.store.countKeys({ key: encodeText(key) }) > 0);
}

async function put(member: ReplicatedMember, key: string, times = 1): Promise<void> {
  const request = { key: encodeText(key), value: new Uint8Array() };
  for (let count = 0; count < times; count++)
    assert.ok(!("refused" in (await member.execute({ type: "put", request }))));
}

/** Scripts the steps that make the members' histories diverge. */
class Fork {
  readonly newer: JoinMachine;
  readonly older: readonly JoinMachine[];
  readonly newerId: bigint;
  readonly #stage: JoinStage;
  readonly #snapshots = new Map<JoinMachine, WatchedDirectory>();
  #bootNewer: (() => void) | undefined;

  /** Takes the snapshots of the older volumes, once no write is in flight. */
  static *begin(stage: JoinStage): Generator<void, Fork> {
    // Committed entries will be lost, so the stage's checker and writer must ignore this cluster.
    for (const machine of stage.machines) {
      stage.foreignIds.add(peerClusterId(identityOn(machine) ?? assert.fail()));
      machine.inspectDirectory();
    }
    yield* wait(stage, STORING_MS);
    return new Fork(stage);
  }

  private constructor(stage: JoinStage) {
    this.#stage = stage;
    this.newer = this.leader;
    this.older = stage.machines.filter((machine) => machine !== this.newer);
    this.newerId = idOn(this.newer);
    for (const machine of this.older) this.snapshot(machine);
  }

  get leader(): JoinMachine {
    return this.#stage.machines.find(leads) ?? assert.fail("no member leads");
  }

  /** Whether the newer member's old files have been quarantined. */
  get isMovedAside(): boolean {
    return this.newer.directory.files.exists(`${DATA_LAYOUT.member}.removed-${idText(this.newerId)}`);
  }

  snapshot(machine: JoinMachine): void {
    this.#snapshots.set(machine, new WatchedDirectory(machine.directory.files.copy()));
  }

  /** Puts NEWER, and takes the newer snapshot once it records that commit. */
  *writeNewer(times = 1): VirtualWait {
    yield* this.call(this.newer, (member) => put(member, NEWER, times));
    yield* wait(this.#stage, STORING_MS);
    this.snapshot(this.newer);
  }

  /** Restores all volumes, starts the older members, and puts OLDER. */
  *restore(): VirtualWait {
    for (const [machine, directory] of this.#snapshots) {
      const boot = machine.crash("restore", this.#stage.timeline.random("restore"));
      machine.directory = directory;
      machine.inspectDirectory();
      if (machine === this.newer) this.#bootNewer = boot;
      else boot();
    }
    yield* this.until("the older members are ready", () => this.older.every(isReady));
    yield* this.call(this.leader, (member) => put(member, OLDER));
    yield* wait(this.#stage, STORING_MS);
  }

  startNewer(): void {
    this.#bootNewer?.();
  }

  /** Starts the newer member behind a partition, and returns the function that heals it. */
  *startNewerApart(): Generator<void, () => void> {
    const heal = this.#stage.network.cut((from, to) => from !== to && [from, to].includes(this.newer.name));
    this.startNewer();
    yield* this.until("the newer member runs", () => this.newer.server?.member !== undefined);
    return heal;
  }

  /** Transfers leadership between the older members. Each transfer begins one term. */
  *reachTerm(term: number): VirtualWait {
    while (memberOn(this.leader).raftTerm < term) {
      const target = this.older.find((machine) => !leads(machine)) ?? assert.fail();
      yield* this.call(this.leader, (member) => member.cluster.moveLeader(idOn(target)));
    }
    assert.equal(memberOn(this.leader).raftTerm, term);
  }

  /** Waits until the newer machine has the leader's data instead of its own, without having noticed the fork. */
  *requireLoss({ isReplaced }: { readonly isReplaced: boolean }): VirtualWait {
    yield* this.until("the newer machine has the leader's data", () => {
      assert.ok(!hasForked(this.newer), "the fork is noticed");
      return isReady(this.newer) && keysOn(this.newer).join() === OLDER;
    });
    assert.equal(idOn(this.newer) !== this.newerId, isReplaced);
  }

  /** Runs a request in the machine's process, and waits for it. A rejection fails the test. */
  *call(machine: JoinMachine, request: (member: ReplicatedMember) => Promise<unknown>): VirtualWait {
    let isDone = false;
    const run = async (): Promise<void> => {
      await request(memberOn(machine));
      isDone = true;
    };
    machine.server?.incarnation.deliver(() => void run().catch((error) => this.#stage.timeline.fail(error)));
    yield* this.until(`${machine.name} answers`, () => isDone);
  }

  *until(condition: string, isMet: () => boolean): VirtualWait {
    for (const _ of wait(this.#stage, STEP_MS_MAX)) {
      if (isMet()) return;
      yield;
    }
    assert.fail(`timed out waiting until ${condition}`);
  }
}

episode(
  "disk rollback: if the newer member starts late and is elected, the others stop and it cannot serve",
  function* (stage) {
    const fork = yield* Fork.begin(stage);
    const { newer, older } = fork;
    yield* fork.reachTerm(memberOn(newer).raftTerm + TERMS_AHEAD);
    yield* fork.writeNewer();
    // Its higher term deposes the leader, and its much shorter timeout lets it campaign first.
    for (const machine of older) machine.settings = { electionTimeoutMs: 5000 };
    yield* fork.restore();
    // Both logs may begin the same term after the snapshots. These entries reach beyond that term in the newer log.
    yield* fork.call(fork.leader, (member) => put(member, OLDER, MANY_PUTS));
    fork.startNewer();
    yield* fork.until("the older members stop", () => older.every((one) => hasForked(one) && !one.server?.member));
    yield* fork.call(newer, (member) => assert.rejects(member.linearize(), /leader|timed out/));
    yield* fork.call(newer, (member) => assert.rejects(put(member, "k"), /leader|timed out/));
    assert.deepEqual([hasForked(newer), keysOn(newer)], [false, [NEWER]]);
  },
  { isAuto: false },
);

episode("disk rollback: the newer member loses a write whose commit it hadn't recorded", function* (stage) {
  const fork = yield* Fork.begin(stage);
  // Without one follower, the put commits only when the leader's own disk has it.
  const reconnect = stage.network.cut((from) => from === fork.older[0]?.name);
  let index = 0;
  yield* fork.call(fork.newer, async (member) => {
    await put(member, NEWER);
    index = member.replica.appliedIndex;
    fork.snapshot(fork.newer);
  });
  reconnect();
  yield* fork.restore();
  const heal = yield* fork.startNewerApart();
  const { commitIndex, lastIndex } = memberOn(fork.newer).replica;
  assert.ok(commitIndex < index && index <= lastIndex, "its log has the write, uncommitted");
  heal();
  yield* fork.requireLoss({ isReplaced: false });
});

episode(
  "disk rollback: a snapshot from a leader with a compacted log overwrites the newer member's writes",
  function* (stage) {
    const fork = yield* Fork.begin(stage);
    yield* fork.writeNewer();
    const { lastIndex } = memberOn(fork.newer).replica;
    yield* fork.restore();
    while (fork.older.some((one) => memberOn(one).replica.raftStatus().firstIndex <= lastIndex + 1))
      yield* fork.call(fork.leader, (member) => put(member, OLDER));
    // This leader may still send an earlier entry or snapshot, which would show the fork. A new one has neither.
    yield* fork.reachTerm(memberOn(fork.leader).raftTerm + 1);
    const heal = yield* fork.startNewerApart();
    assert.deepEqual(keysOn(fork.newer), [NEWER]);
    heal();
    yield* fork.requireLoss({ isReplaced: false });
  },
  { hasShortLogs: true },
);

episode("disk rollback: a newer member whose last term matches the leader's is replaced as corrupt", function* (stage) {
  const fork = yield* Fork.begin(stage);
  const term = memberOn(fork.newer).raftTerm + TERMS_AHEAD;
  yield* fork.reachTerm(term);
  yield* fork.writeNewer(MANY_PUTS);
  yield* fork.restore();
  yield* fork.reachTerm(term);
  yield* fork.call(fork.leader, (member) => put(member, "k", 2 * MANY_PUTS));
  // A new leader compares the logs from their ends, so it never reaches the terms that differ.
  yield* fork.reachTerm(term + 1);
  const heal = yield* fork.startNewerApart();
  const former = memberOn(fork.newer);
  heal();
  yield* fork.call(fork.newer, async (member) => {
    if (member.leader === 0n) await new Promise((resolve) => member.onLeaderChange(resolve));
    await member.linearize();
    assert.deepEqual(keysOn(fork.newer), [NEWER], "a linearizable read sees its own data");
  });
  yield* fork.requireLoss({ isReplaced: true });
  assert.deepEqual(former.alarms.list(), [{ memberId: fork.newerId, type: "corrupt" }]);
  assert.ok(fork.isMovedAside);
});

for (const change of ["has moved", "was removed"] as const)
  episode(`disk rollback: a newer member that ${change} is replaced, and its old files are pruned`, function* (stage) {
    const fork = yield* Fork.begin(stage);
    const { newer, newerId: id } = fork;
    yield* fork.writeNewer();
    yield* fork.restore();
    if (change === "has moved") newer.move();
    else yield* fork.call(fork.leader, (member) => member.execute({ type: "member-remove", id, by: "cluster" }));
    fork.startNewer();
    yield* fork.requireLoss({ isReplaced: true });
    assert.ok(fork.isMovedAside);
    newer.settings = { movedAsideMax: 0 };
    newer.reboot("restart", stage.timeline.random("restart"));
    yield* fork.until("its former files are deleted", () => !fork.isMovedAside);
  });

episode("disk rollback: the newer member serves its own data until it hears from the leader", function* (stage) {
  const fork = yield* Fork.begin(stage);
  yield* fork.writeNewer();
  yield* fork.restore();
  const heal = yield* fork.startNewerApart();
  // These hosts have no client port. A serializable read goes to the store, unless the member is catching up.
  assert.deepEqual([memberOn(fork.newer).isCatchingUp, keysOn(fork.newer)], [false, [NEWER]]);
  heal();
  yield* fork.until("the newer member stops", () => hasForked(fork.newer) && !fork.newer.server?.member);
});
