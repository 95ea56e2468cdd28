// Episodes in which a cluster loses its quorum for good, and an operator recovers it as docs/operate/backup.md
// describes: with --force-new-cluster on a survivor, or by restoring a backup. Machines crash and lose their links
// meanwhile. Some runs lose the recovered cluster too, and recover from its data or from the first backup.
//
// Raft's invariants are not checked in a recovered cluster. recovered-data.ts checks what its members serve.
import type { Prng } from "../../base/index.ts";
import { saveBackup, type VirtualConfig } from "../engine/index.ts";
import { WatchedDirectory } from "./directory.ts";
import type { EpisodeContext } from "./episode-context.ts";
import type { JoinMachine } from "./machine.ts";
import { randomMemberId } from "./manual-membership.ts";
import { type ExpectedKeys, RecoveredData } from "./recovered-data.ts";
import { RecoveryFaults } from "./recovery-faults.ts";
import type { JoinStage } from "./stage.ts";
import { expectEventually, type VirtualWait, wait } from "./waiting.ts";

const SECOND_LOSS_CHANCE = 0.5;
const WRITING_MS_MAX = 1000;
/** Covers the timeout of a join request that a fault has cut off. */
const STEP_MS_MAX = 60_000;

type Procedure = "force" | "restore";

/** What is left of a cluster. All its machines are down until the episode starts them again. */
interface Remains {
  readonly survivor: JoinMachine;
  /** The backup of the survivor's directory. */
  readonly backup: Uint8Array;
  readonly keys: ExpectedKeys;
}

export function forceAfterLoss(scene: EpisodeContext): VirtualWait {
  return new Disasters(scene).play("force");
}

export function restoreAfterLoss(scene: EpisodeContext): VirtualWait {
  return new Disasters(scene).play("restore");
}

class Disasters {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  readonly #data: RecoveredData;
  readonly #faults: RecoveryFaults;
  /** The functions that start the stopped machines. */
  readonly #stopped = new Map<JoinMachine, () => void>();
  #restores = 0;

  constructor({ stage, random }: EpisodeContext) {
    this.#stage = stage;
    this.#random = random;
    this.#data = new RecoveredData(stage, random);
    this.#faults = new RecoveryFaults(stage, random);
  }

  *play(procedure: Procedure): VirtualWait {
    const { counts } = this.#stage;
    const first = yield* this.#loseQuorum();
    yield* this.#recover(procedure, first);
    if (!this.#random.chance(SECOND_LOSS_CHANCE)) return;
    const second = yield* this.#loseQuorum();
    const repeats = this.#random.chance(0.5);
    if (repeats) yield* this.#recover("restore", first);
    else yield* this.#recover(this.#random.pick(["force", "restore"] as const), second);
    counts[repeats ? "recoveries: again from the same data" : "recoveries: from a recovered cluster"]++;
  }

  /**
   * Stops all machines, in an order that shows which writes have reached the survivor. At first a bare majority keeps
   * running, so a write is acknowledged only once the survivor has it. The survivor crashes at that moment, usually
   * before it learns of the commit. The others may then go on without it.
   */
  *#loseQuorum(): Generator<void, Remains> {
    const { machines, counts, plan } = this.#stage;
    // With `auto`, initial members that are all empty would bootstrap a new cluster.
    const survivor = this.#random.pick(plan.isAuto ? machines.slice(0, this.#stage.initialPeers().length) : machines);
    const spare = this.#random.shuffle(this.#others(survivor)).slice(majorityOf(machines) - 1);
    for (const machine of spare) this.#stop(machine);
    const keys = yield* this.#data.awaitWrite(() => this.#stop(survivor));
    if (spare.length > 0 && this.#random.chance(0.6)) {
      for (const machine of spare) this.#start(machine);
      yield* this.#data.awaitWrite();
      yield* this.#data.runDuring(wait(this.#stage, this.#random.float() * WRITING_MS_MAX));
      counts["recoveries: from data that lacks acknowledged writes"]++;
    }
    for (const machine of machines) this.#stop(machine);
    return { survivor, keys, backup: saveBackup(survivor.directory.files, survivor.config()) };
  }

  *#recover(procedure: Procedure, remains: Remains): VirtualWait {
    const { survivor, keys } = remains;
    this.#stage.annotate(`${procedure} with the data of ${survivor.name}`);
    for (const machine of this.#others(survivor)) machine.directory = new WatchedDirectory();
    this.#data.expect(keys);
    this.#faults.begin();
    yield* procedure === "force" ? this.#force(survivor) : this.#restore(remains);
    for (const machine of this.#random.shuffle([...this.#stopped.keys()]))
      if (this.#stage.plan.isAuto) this.#start(machine);
      else yield* this.#addByHand(machine);
    yield* this.#waitUntil("every host is a voter", () => this.#stage.machines.every(isReadyVoter));
    this.#faults.end();
    // This start also allows --force-new-cluster to take effect again.
    const { server } = survivor;
    survivor.reboot("restart", this.#random);
    const hasRestarted = (): boolean => survivor.server !== server && this.#stage.machines.every(isReadyVoter);
    yield* this.#waitUntil("every member is ready", hasRestarted);
    yield* this.#data.awaitWrite();
    yield* this.#data.checkAllMembers();
  }

  *#force(survivor: JoinMachine): VirtualWait {
    const { settings } = survivor;
    survivor.settings = { ...settings, forceNewCluster: true };
    this.#start(survivor);
    yield* this.#waitUntil(`${survivor.name} is a single-member cluster`, () => isReadyVoter(survivor));
    survivor.settings = settings;
  }

  /** Restores a cluster of all machines, on all of them or on a majority, or restores a single-member cluster. */
  *#restore({ survivor, backup }: Remains): VirtualWait {
    const { machines, counts, plan } = this.#stage;
    const extent = this.#random.pick(["all members", "a majority", "one member"] as const);
    const members = extent === "one member" ? [survivor] : [survivor, ...this.#random.shuffle(this.#others(survivor))];
    const restored = extent === "a majority" ? members.slice(0, majorityOf(members)) : members;
    const flags: Partial<VirtualConfig> = {
      initialCluster: members.map(({ memberName, peerUrls }) => ({ name: memberName, peerUrls })),
      initialClusterState: "new",
      initialClusterToken: `restore ${++this.#restores}`,
    };
    const settings = new Map(machines.map((machine) => [machine, machine.settings]));
    for (const machine of members) {
      if (restored.includes(machine)) machine.restore(backup, flags);
      else if (!plan.isAuto) machine.settings = { ...machine.settings, ...flags };
      this.#start(machine);
    }
    yield* this.#waitUntil("the restored cluster is ready", () => members.every(isReadyVoter));
    for (const [machine, original] of settings) machine.settings = original;
    counts[`recoveries: restored on ${extent}`]++;
  }

  /** Runs `member add` until it succeeds, and then starts the machine. */
  *#addByHand(machine: JoinMachine): VirtualWait {
    const { peerUrls } = machine;
    const id = randomMemberId(this.#random);
    const isListed = (): boolean =>
      this.#stage.machines.some(({ server }) => server?.member?.replicated.replica.members().some((m) => m.id === id));
    for (const _ of this.#waitUntil(`${machine.name} is added`, isListed)) {
      const { server } =
        this.#stage.machines.find((one) => one.server?.member?.replicated.replica.role === "leader") ?? {};
      const command = { type: "member-add", id, peerUrls, isLearner: false, by: "cluster" } as const;
      server?.incarnation.deliver(() => void server.member?.replicated.execute(command).catch(() => undefined));
      yield;
    }
    machine.state = "existing";
    this.#start(machine);
    yield* this.#waitUntil(`${machine.name} is a voter`, () => isReadyVoter(machine));
  }

  #waitUntil(expected: string, isDone: () => boolean): VirtualWait {
    const bound = { rule: "a lost cluster can be recovered", expected, withinMs: STEP_MS_MAX } as const;
    return this.#data.runDuring(expectEventually(this.#stage, bound, isDone));
  }

  #others(machine: JoinMachine): readonly JoinMachine[] {
    return this.#stage.machines.filter((other) => other !== machine);
  }

  #stop(machine: JoinMachine): void {
    this.#data.noteRevisions();
    if (!this.#stopped.has(machine)) this.#stopped.set(machine, machine.crash("lost", this.#random));
  }

  #start(machine: JoinMachine): void {
    this.#stopped.get(machine)?.();
    this.#stopped.delete(machine);
  }
}

function majorityOf(machines: readonly JoinMachine[]): number {
  return Math.floor(machines.length / 2) + 1;
}

function isReadyVoter({ server }: JoinMachine): boolean {
  const { isReady, replicated } = server?.member ?? {};
  return isReady === true && replicated?.replica.voters().includes(replicated.memberId) === true;
}
