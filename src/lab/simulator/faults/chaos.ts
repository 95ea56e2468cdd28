// The fault injector of the safety phase. It generates load and faults at random times, and records them as replayable
// actions.
//
// To add a fault, follow these steps. A good example to copy is `swizzle`, which disconnects replicas one by one.
//
// 1. Add the fault to the `Rates` type in ../settings.ts.
// 2. Give it a random rate for some of the seeds in ../generate-settings.ts.
// 3. Add it to the `faults` table in `begin`. Build it from actions, such as a crash or a partition, so that it can be
//    replayed, and so that `keelson shrink` can remove the actions that a failure does not need.
// 4. If you need a new action, copy "clog". An action needs a type, an implementation, a schema for scenario files, and
//    support in the shrinker.

import { Prng } from "../../../base/index.ts";
import type { MembershipChange } from "../../../raft/index.ts";
import type { SimulatedMachine } from "../machine/machine.ts";
import { RELEASED_AFTER_MS } from "../network/network.ts";
import { linksWhere, randomPartition } from "../network/partitions.ts";
import { electionMs, type Rates } from "../settings.ts";
import type { ChaosPorts, SystemFaults } from "../system.ts";
import type { World } from "../world.ts";
import { perform } from "./actions.ts";
import { crashFields, randomCrash } from "./choices.ts";
import { CombinedFaults } from "./combined-faults.ts";
import type { Action, Decision, UntimedAction } from "./decisions.ts";
import { exponential, logUniform } from "./distributions.ts";
import { Load } from "./load.ts";

export class Chaos {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #record: Decision[] | undefined;
  readonly #electionMs: number;
  readonly #systemFaults: SystemFaults | undefined;
  readonly #load: Load;
  readonly #combinedFaults: CombinedFaults;
  #isPartitioned = false;
  #hasEnded = false;

  constructor(world: World, { seed, record }: { seed: string; record: Decision[] | undefined }) {
    this.#world = world;
    this.#prng = new Prng(`${seed}/chaos`);
    this.#record = record;
    this.#electionMs = electionMs(world.settings);
    const ports: ChaosPorts = {
      prng: this.#prng,
      perform: (action) => this.#perform(action),
      after: (ms, act) => this.#after(ms, act),
      leader: () => world.leader,
    };
    this.#systemFaults = world.system.chaos?.(ports);
    this.#load = new Load(world, ports);
    this.#combinedFaults = new CombinedFaults(world, {
      ...ports,
      load: this.#load,
      askAboutLease: this.#systemFaults?.askAboutLease,
      announceDeath: (dead) => this.#announceDeath(dead),
    });
  }

  begin(): void {
    const faults: SystemFaults["actionsByRate"] = {
      operation: () => this.#load.startOperations(),
      partition: () => this.#partition(),
      cutOffLeader: () => this.#cutOffLeader(),
      swizzle: () => this.#isolateOneByOne(),
      clog: () => this.#clog(),
      crash: () => this.#crash(this.#pickCrashTarget()),
      crashMany: () => this.#crashMany(),
      pause: () => this.#pause(),
      wipe: () => this.#perform({ type: "wipe", node: this.#anyMachine().id }),
      heldAnswers: () => this.#combinedFaults.holdAnswers(),
      stalledDisk: () => this.#combinedFaults.stallDisk(),
      membership: () => this.#changeMembership(),
      transfer: () => this.#perform({ type: "transfer", node: this.#likelyLeader().id, target: this.#anyMachine().id }),
      campaign: () => this.#perform({ type: "campaign", node: this.#anyMachine().id }),
      deathNotice: () => this.#announceDeath(this.#perceivedLeader()),
      ...this.#systemFaults?.actionsByRate,
    };
    const { rates } = this.#world.settings;
    for (const [name, act] of Object.entries(faults)) this.#every(rates[name as keyof Rates], act);
    this.#endOutages();
  }

  end(): void {
    this.#hasEnded = true;
  }

  #perform(untimed: UntimedAction): void {
    const action: Action = { at: this.#world.queue.now, ...untimed };
    this.#record?.push(action);
    if (action.type === "partition") this.#isPartitioned = action.cut.length > 0;
    perform(this.#world, action);
  }

  #every(mean: number | undefined, act: () => void): void {
    if (mean === undefined) return;
    this.#after(exponential(this.#prng, mean), () => {
      act();
      this.#every(mean, act);
    });
  }

  /** Schedules an action. It is skipped if the safety phase has ended by then. */
  #after(delay: number, act: () => void): void {
    this.#world.queue.after(delay, () => {
      if (!this.#hasEnded) act();
    });
  }

  /**
   * Heals a partition if nothing has been committed for a while. A longer outage would test nothing new, whereas the
   * recovery does.
   */
  #endOutages(): void {
    const { committed } = this.#world.invariants.truth;
    const before = committed.length;
    this.#after(logUniform(this.#prng, { from: 1.5, to: 6 }) * this.#electionMs, () => {
      if (this.#isPartitioned && committed.length === before) this.#perform({ type: "partition", cut: [] });
      this.#endOutages();
    });
  }

  #anyMachine(): SimulatedMachine {
    return this.#prng.pick(this.#world.machines.filter(({ isPresent }) => isPresent));
  }

  /** Picks a replica, preferring those that consider themselves the leader, because the others reject requests. */
  #likelyLeader(): SimulatedMachine {
    const leaders = this.#world.machines.filter(({ running }) => running?.node.role === "leader");
    return leaders.length > 0 && this.#prng.chance(0.8) ? this.#prng.pick(leaders) : this.#anyMachine();
  }

  /** Picks a machine to crash. A machine that is writing to its disk is ten times as likely to be picked. */
  #pickCrashTarget(): SimulatedMachine {
    const writing = this.#world.machines.filter(({ isWriting }) => isWriting);
    const others = this.#world.machines.length - writing.length;
    const share = (10 * writing.length) / (10 * writing.length + others);
    return writing.length > 0 && this.#prng.chance(share) ? this.#prng.pick(writing) : this.#anyMachine();
  }

  #partition(): void {
    const { nodes } = this.#world.settings;
    const { cut, situation } = randomPartition(this.#prng, { nodes, likely: this.#likelyLeader().id });
    if (situation !== undefined) this.#world.coverage.increment(situation);
    this.#perform({ type: "partition", cut });
  }

  /** Isolates replicas one by one, and reconnects them in a random order. */
  #isolateOneByOne(): void {
    const { nodes } = this.#world.settings;
    this.#world.coverage.increment("partitions one by one");
    const chosen = this.#prng.shuffle(nodes).slice(0, this.#prng.integer({ from: 1, to: nodes.length }));
    const isolated = new Set<string>();
    const cut = () =>
      this.#perform({
        type: "partition",
        cut: linksWhere(nodes, (from, to) => isolated.has(from) || isolated.has(to)),
      });
    let at = 0;
    for (const id of chosen) {
      at += this.#prng.float() * this.#electionMs;
      this.#after(at, () => {
        isolated.add(id);
        cut();
      });
    }
    for (const id of this.#prng.shuffle(chosen)) {
      at += this.#prng.float() * this.#electionMs;
      this.#after(at, () => {
        isolated.delete(id);
        cut();
      });
    }
  }

  /**
   * Cuts a leader off from its followers in two steps while clients read from it. It must not serve stale reads once it
   * has a successor.
   */
  #cutOffLeader(): void {
    const { leader, coverage, settings } = this.#world;
    if (leader === undefined) return;
    coverage.increment("leaders cut off and read from");
    const { nodes } = settings;
    const leaderCanSend = this.#prng.chance(0.3);
    const cutFrom = (lost: ReadonlySet<string>) =>
      linksWhere(
        nodes,
        (from, to) => (to === leader.id && lost.has(from)) || (from === leader.id && lost.has(to) && !leaderCanSend),
      );
    const lostFirst = new Set(nodes.filter(() => this.#prng.chance(0.5)));
    this.#perform({ type: "partition", cut: cutFrom(lostFirst) });
    const cutOff = () => {
      this.#perform({ type: "partition", cut: cutFrom(new Set(nodes)) });
      if (settings.rates.deathNotice !== undefined) this.#falselyReportDead(leader);
      // The followers that stayed longest may crash, and so forget the leader.
      if (settings.rates.crash === undefined) return;
      for (const replica of this.#world.machines) {
        if (replica !== leader && !lostFirst.has(replica.id)) this.#crash(replica);
      }
    };
    this.#after(this.#prng.float() * 1.5 * this.#electionMs, () => {
      // Old messages of the leader arrive just before it is isolated.
      this.#world.network.releaseHeld();
      this.#after(1.5 * RELEASED_AFTER_MS, cutOff);
    });
    for (let after = 0; after < 3 * this.#electionMs; after += this.#electionMs / 25)
      this.#after(after, () => this.#load.startOperationAt(leader, 1));
  }

  /** Falsely reports an isolated leader as dead. Two leaders then coexist briefly, and clients use both. */
  #falselyReportDead(leader: SimulatedMachine): void {
    this.#announceDeath(leader.id);
    const ask = this.#systemFaults?.askReplaced;
    if (ask === undefined) return;
    for (let after = 0; after < this.#electionMs; after += this.#electionMs / 10) this.#after(after, () => ask(leader));
  }

  #clog(): void {
    const [from, to] = [this.#likelyLeader().id, this.#anyMachine().id];
    const link = this.#prng.chance(0.5) ? `${from}>${to}` : `${to}>${from}`;
    this.#perform({ type: "clog", link, ms: this.#prng.float() * 10 * this.#electionMs });
  }

  #crash({ id, running }: SimulatedMachine): void {
    if (running === undefined) return;
    this.#perform({ type: "crash", node: id, ...crashFields(randomCrash(this.#prng, this.#world.settings)) });
    if (this.#world.settings.rates.deathNotice !== undefined) this.#announceDeath(id);
  }

  /** The leader that a random machine follows. It may have died since. */
  #perceivedLeader(): string {
    return this.#anyMachine().running?.node.leader ?? this.#likelyLeader().id;
  }

  /** Notifies most other machines, each after a delay of its own. */
  #announceDeath(dead: string): void {
    for (const { id } of this.#world.machines) {
      if (id === dead || this.#prng.chance(0.2)) continue;
      this.#after(this.#prng.float() * this.#prng.pick([1, 10, 200]), () =>
        this.#perform({ type: "death-notice", node: id, dead }),
      );
    }
  }

  /** Crashes a majority or all of the machines at once. */
  #crashMany(): void {
    const { machines, coverage } = this.#world;
    coverage.increment("crashes of many at once");
    const count = this.#prng.chance(0.5) ? machines.length : Math.floor(machines.length / 2) + 1;
    for (const replica of this.#prng.shuffle(machines).slice(0, count)) this.#crash(replica);
  }

  #pause(): void {
    if (this.#world.settings.database !== undefined && this.#prng.chance(0.3)) return this.#pauseAll();
    const replica = this.#prng.chance(0.5) ? this.#likelyLeader() : this.#anyMachine();
    const ms = this.#prng.float() * this.#prng.pick([1, 4, 10]) * this.#electionMs;
    if (replica.running !== undefined) this.#perform({ type: "pause", node: replica.id, ms });
  }

  /**
   * Pauses all machines, as if their shared host were suspended. The leader keeps its term, but its clock jumps past
   * lease deadlines.
   */
  #pauseAll(): void {
    const { machines, coverage } = this.#world;
    coverage.increment("pauses of all at once");
    const ms = (1 + 2 * this.#prng.float()) * this.#electionMs;
    for (const { id, running } of machines) if (running !== undefined) this.#perform({ type: "pause", node: id, ms });
  }

  #changeMembership(): void {
    const { machines } = this.#world;
    const retired = machines.filter((replica) => replica.retired).map(({ id }) => id);
    const types = ["add-voter", "add-voter", "add-learner", "remove"] as const;
    const candidates = this.#prng.shuffle(machines).filter((replica) => !replica.retired);
    const changes = candidates
      .slice(0, this.#prng.pick([1, 1, 2, 3]))
      .map(({ id }): MembershipChange => ({ type: this.#prng.pick(types), id }));
    const removals =
      retired.length > 0 && this.#prng.chance(0.5) ? [{ type: "remove" as const, id: this.#prng.pick(retired) }] : [];
    this.#perform({ type: "membership", node: this.#likelyLeader().id, changes: [...removals, ...changes] });
  }
}
