// Injects the faults of a `join` run: staggered first starts, faults at random times, faults triggered by specific
// protocol steps, and manual membership changes. In this file, a "seed" is a member listed in --initial-cluster.

import type { Prng } from "../../base/index.ts";
import type { Incarnation, VirtualConfig } from "../engine/index.ts";
import { linksWhere, randomPartition } from "../simulator/index.ts";
import type { Step } from "./coverage-counters.ts";
import { WatchedDirectory } from "./directory.ts";
import { Incidents } from "./incidents.ts";
import type { JoinMachine } from "./machine.ts";
import { randomMemberId } from "./manual-membership.ts";
import { type JoinFaultKind, SEPARATE_BOOTSTRAP_MS } from "./plan.ts";
import { RequestFaults } from "./request-faults.ts";
import type { JoinStage } from "./stage.ts";

const TRIGGERED_FAULTS_MAX = 4;
/** Each outage picks one of these maximum durations. The longest exceeds the timeout of a silent connection. */
const OUTAGE_MS_MAX = [20, 300, 2000, 8000];
/** The delay before connection faults start. Few clusters have formed before then. */
const FORMING_MS = 5000;
const REPAIR_CRASH_CHANCE = 0.08;
const SHORT_OUTAGE_MS_MAX = 300;
/** Short, so that the repair begins while other faults still happen. */
const INCIDENT_OUTAGE_MS_MAX = 1000;
/** These steps are followed synchronously by the next step, so a fault must be injected immediately. */
const SYNCHRONOUS_STEPS: readonly Step[] = ["deciding", "moving aside", "writing the identity", "answering a newcomer"];

export class JoinFaults {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  /** The functions that end the current outages and partitions. */
  readonly #faultCleanups = new Set<() => void>();
  readonly #incidents: Incidents;
  #triggeredFaultsLeft = TRIGGERED_FAULTS_MAX;
  #isHealed = false;

  constructor(stage: JoinStage) {
    const { plan, machines, counts, timeline } = stage;
    this.#stage = stage;
    this.#random = timeline.random("faults");
    counts["seed lists grown"] = new Set(plan.sizes.map(({ initialPeers }) => initialPeers)).size - 1;
    for (const [at, machine] of machines.entries()) {
      const fromMs = plan.sizes.find(({ hosts }) => at < hosts)?.atMs ?? 0;
      this.#endAfter(fromMs + this.#random.float() * plan.startSpreadMs, machine.crash("not started", this.#random));
    }
    for (const { atMs, kind } of plan.faults) this.#after(atMs, () => this.#inject(kind));
    if (plan.hasConnectionFaults) this.#after(FORMING_MS, () => this.#scheduleConnectionFaults());
    this.#incidents = new Incidents(stage, {
      crash: (machine, why) => this.#crash(machine, { why, downMs: this.#random.float() * INCIDENT_OUTAGE_MS_MAX }),
      canSpare: (machine) => this.#canSpare(machine),
      after: (ms, act) => this.#after(ms, act),
    });
    const requests = new RequestFaults(stage);
    stage.peers.onHttp = (caller) => requests.observe(caller);
    stage.onJoinRequest = (machine, request) => requests.duplicate(machine, request);
    stage.onStep = (machine, step) => this.#maybeInjectAfter(machine, step);
  }

  /** Ends all faults. A joining host with an outdated --initial-cluster is restarted, as in a rolling update. */
  heal(): void {
    const stage = this.#stage;
    this.#isHealed = true;
    this.#stage.annotate("healing");
    for (const end of [...this.#faultCleanups]) end();
    this.#incidents.heal();
    const initialClusterOf = ({ initialCluster }: VirtualConfig): string => JSON.stringify(initialCluster);
    for (const machine of stage.machines)
      if (
        machine.server !== undefined &&
        machine.isJoining &&
        initialClusterOf(machine.server.config) !== initialClusterOf(machine.config())
      )
        machine.reboot("new flags", this.#random);
  }

  #scheduleConnectionFaults(): void {
    const { connectionFaults, timeline, plan, counts, nowMs } = this.#stage;
    connectionFaults.schedule(timeline.random("connections"), plan.faultsMs - nowMs, (fault) => counts[fault]++);
  }

  #inject(kind: JoinFaultKind): void {
    const { machines } = this.#stage;
    const leader = this.#stage.leaderOf();
    const victim = leader !== undefined && this.#random.chance(0.25) ? leader : this.#random.pick(machines);
    switch (kind) {
      case "crash":
        return this.#crash(victim);
      case "wipe":
        return this.#wipe(victim);
      case "wipe seeds":
        return this.#wipeInitialMembers();
      case "remove and wipe seeds":
        for (const machine of machines.slice(0, this.#stage.initialPeers().length)) this.#removeMember(machine);
        return this.#after(this.#random.float() * SHORT_OUTAGE_MS_MAX, () => this.#wipeInitialMembers());
      case "partition": {
        const { cut, situation } = randomPartition(this.#random, {
          nodes: machines.map(({ name }) => name),
          likely: victim.name,
        });
        return this.#cut(cut, { isOneWay: situation === "partitions in one direction" });
      }
      case "remove":
        return this.#removeMember(victim);
      case "add":
        return this.#addMember();
      case "twin":
        return this.#sendTwin(victim);
      case "impostor":
        return this.#sendImpostor();
    }
  }

  /**
   * May inject a fault between `step` and the next step. The target is the machine that completed the step, a joining
   * host, or the leader.
   */
  #maybeInjectAfter(machine: JoinMachine, step: Step): void {
    const { plan, counts, machines } = this.#stage;
    if (step === "a change of a file") return this.#crashBetweenWrites(machine);
    if (
      this.#isHealed ||
      this.#triggeredFaultsLeft === 0 ||
      !plan.aimedSteps.includes(step) ||
      this.#random.chance(0.5)
    )
      return;
    this.#triggeredFaultsLeft--;
    const joiningHosts = machines.filter(({ isJoining }) => isJoining);
    const others = this.#random.chance(0.7)
      ? joiningHosts
      : machines.filter((other) => other === this.#stage.leaderOf());
    const victim = others.length > 0 && this.#random.chance(0.5) ? this.#random.pick(others) : machine;
    const inject = (): void => {
      counts[`faults after ${step}`]++;
      this.#stage.annotate(`after ${step} on ${machine.name}`);
      const kind = this.#random.pick(["crash", "crash", "wipe", "wipe", "isolate"] as const);
      const isRemoval = plan.isAuto && victim.member?.isReady === false && this.#random.chance(0.4);
      if (isRemoval) this.#after(0, () => this.#removeMember(victim));
      else if (kind === "crash") this.#crash(victim);
      else if (kind === "wipe") this.#wipe(victim);
      else this.#isolate(victim);
    };
    if (SYNCHRONOUS_STEPS.includes(step)) inject();
    else this.#after(0, inject);
  }

  /** May crash a machine between two file operations. Repairs and forced starts are rare, so they crash more often. */
  #crashBetweenWrites(machine: JoinMachine): void {
    const { plan, counts } = this.#stage;
    const { identity, isUnreadable } = machine.directory;
    const isRepairing =
      isUnreadable || identity?.isRemoved || identity?.replacementReason !== undefined || identity?.needsNewEpoch;
    const isRare = (isRepairing === true || machine.operatorError?.type === "force") && machine.member === undefined;
    if (this.#isHealed || !this.#random.chance(isRare ? REPAIR_CRASH_CHANCE : plan.fileCrashChance)) return;
    counts["faults after a change of a file"]++;
    this.#crash(machine, { downMs: this.#random.float() * SHORT_OUTAGE_MS_MAX, why: "crash between two writes" });
  }

  #crash(machine: JoinMachine, { downMs = this.#randomOutageMs(), why = "crash" } = {}): void {
    const { counts } = this.#stage;
    const { server, member } = machine;
    if (server !== undefined) counts.crashes++;
    if (member?.replicated.replica.role === "leader") counts["crashes of the leader"]++;
    if (server?.incarnation.hasVanished === false && this.#random.chance(0.2)) this.#vanish(server.incarnation, downMs);
    this.#endAfter(downMs, machine.crash(why, this.#random));
  }

  /**
   * Makes the whole machine disappear without closing its connections. Usually it then behaves like a pod that returns
   * with a new IP address, so the old connections are never reset.
   */
  #vanish(incarnation: Incarnation, downMs: number): void {
    const { counts, network, peers, transportJudge } = this.#stage;
    const { name } = incarnation;
    counts["machines that vanish"]++;
    this.#stage.annotate(`${name} disappears without closing its connections`);
    incarnation.hasVanished = true;
    const reconnect = network.cut((_, to) => to === name);
    this.#endAfter(downMs, reconnect);
    if (this.#random.chance(0.3)) return;
    for (const lane of [...peers.lanes.keys()].filter(({ peer }) => peer?.incarnation === incarnation)) {
      lane.outbound.sever();
      transportJudge.requireClosing(lane);
    }
  }

  /** Wipes the machine's disk if the cluster can survive that, and otherwise only crashes the machine. */
  #wipe(machine: JoinMachine): void {
    if (this.#canSpare(machine)) this.#loseDisk(machine, this.#randomOutageMs());
    else this.#crash(machine);
  }

  /**
   * Wipes all initial members. Sometimes they are also partitioned from the other hosts, and another disk is wiped at a
   * time when two clusters may exist.
   */
  #wipeInitialMembers(): void {
    const { machines, counts } = this.#stage;
    const wiped = this.#stage.initialPeers();
    const downMs = this.#randomOutageMs();
    counts["all seeds wiped"]++;
    const vanishTogether = this.#random.chance(0.5);
    for (const machine of machines.slice(0, wiped.length)) {
      if (vanishTogether && machine.server !== undefined) this.#vanish(machine.server.incarnation, downMs);
      this.#loseDisk(machine, downMs);
    }
    if (this.#random.chance(0.6)) return;
    const names = machines.map(({ name }) => name);
    const links = linksWhere(names, (from, to) => wiped.includes(from) !== wiped.includes(to));
    this.#cut(links, { forMs: SEPARATE_BOOTSTRAP_MS * (0.5 + this.#random.float()) });
    this.#after(SEPARATE_BOOTSTRAP_MS, () => this.#wipe(this.#random.pick(machines)));
  }

  #loseDisk(machine: JoinMachine, downMs: number): void {
    const { counts } = this.#stage;
    const { identity, provisionalId } = machine.directory;
    if (identity !== undefined || provisionalId !== undefined) counts["disks wiped"]++;
    const own = machine.member?.replicated.replica.members().find(({ id }) => id === identity?.memberId);
    if (identity?.completedSteps.has("a first vote") && own?.clientUrls.length === 0)
      counts["disks wiped after a vote, before publishing"]++;
    this.#crash(machine, { downMs, why: "wipe" });
    const hasRun = identity?.disk !== undefined && !identity.isRemoved && identity.replacementReason === undefined;
    const partialLoss =
      hasRun && this.#random.chance(0.3) ? this.#random.pick(["log", "identity", "data"] as const) : undefined;
    if (partialLoss !== undefined) counts["directories partly lost"]++;
    this.#stage.annotate(`${machine.name} loses its ${partialLoss ?? "disk"}`);
    machine.directory = partialLoss === undefined ? new WatchedDirectory() : machine.directory.without(partialLoss);
  }

  #canSpare(machine: JoinMachine): boolean {
    const { plan, judge, machines } = this.#stage;
    const others = machines.filter((other) => other !== machine && other.operatorError === undefined);
    const cluster = judge.clusters.at(-1);
    if (this.#stage.isRelocating || machine.operatorError !== undefined) return false;
    // Without `auto`, an empty member takes its old ID again, unless the peers that it asks know that the ID has run.
    if (!plan.isAuto && !cluster?.isMemberListDurableOn(machines)) return false;
    return plan.mayLoseQuorum || (cluster?.quorumStateOf(others) ?? "lives") === "lives";
  }

  #isolate({ name }: JoinMachine): void {
    const names = this.#stage.machines.map((machine) => machine.name);
    this.#cut(linksWhere(names, (from, to) => from === name || to === name));
  }

  #cut(links: readonly string[], { isOneWay = false, forMs = this.#randomOutageMs() } = {}): void {
    if (links.length === 0) return;
    const heal = this.#stage.network.cut((from, to) => links.includes(`${from}>${to}`));
    this.#stage.counts[isOneWay ? "partitions in one direction" : "partitions"]++;
    this.#stage.annotate(`cut ${links.join(" ")}`);
    this.#endAfter(forMs, () => {
      this.#stage.annotate(`healed ${links.join(" ")}`);
      heal();
    });
  }

  /** Simulates `keelson member remove`, often for a member that has just crashed or been isolated. */
  #removeMember(machine: JoinMachine): void {
    const { judge, counts } = this.#stage;
    const id = machine.directory.identity?.memberId ?? machine.directory.provisionalId;
    if (id === undefined || !this.#canSpare(machine)) return;
    const state = this.#random.pick(["down", "isolated", "running"] as const);
    if (state === "down") this.#crash(machine);
    if (state === "isolated") this.#isolate(machine);
    const situation = machine.member === undefined ? "members removed while away" : "members removed while running";
    judge.manuallyRemoved.add(id);
    this.#stage.runOperatorCommand({ type: "member-remove", id, by: "cluster" }, machine, () => counts[situation]++);
  }

  /** Simulates `keelson member add` for a host without an identity. */
  #addMember(): void {
    const empty = this.#stage.machines.filter(
      ({ directory, operatorError }) => directory.identity === undefined && operatorError === undefined,
    );
    if (empty.length === 0) return;
    const [id, machine] = [randomMemberId(this.#random), this.#random.pick(empty)];
    this.#stage.addedByHand.add(id);
    this.#stage.runOperatorCommand(
      { type: "member-add", id, peerUrls: machine.peerUrls, isLearner: false, by: "cluster" },
      machine,
    );
  }

  /**
   * Sends a request to replace a running member, as if from a duplicate process (a "twin"). The request passes address
   * verification, just as a delayed duplicate of the member's own request would.
   */
  #sendTwin(machine: JoinMachine): void {
    const { judge, counts } = this.#stage;
    const leader = this.#stage.leaderOf();
    const { member, memberName: name, peerUrls } = machine;
    if (leader?.server === undefined || member === undefined) return;
    const [replaces, { processId }] = [member.replicated.memberId, member.peers];
    counts["requests under a running member's URL"]++;
    this.#stage.annotate(`a duplicate process asks to replace ${machine.name}`);
    judge.recordTwinRequest(replaces, leader.server);
    this.#stage.stranger.requestJoin(leader, { name, peerUrls, processId, replaces, isLearner: false });
  }

  #sendImpostor(): void {
    const { machines, counts, stranger } = this.#stage;
    const [one, other] = this.#random.shuffle(machines.filter(({ member }) => member !== undefined));
    if (one?.member === undefined || other?.member === undefined) return;
    const { clusterId, memberId: id } = one.member.replicated;
    const called = { name: one.name, peerUrls: one.peerUrls, id };
    counts.impostors++;
    this.#stage.annotate(`an impostor connects to ${one.name} as ${other.name}`);
    stranger.impersonate({ clusterId, claimedId: other.member.replicated.memberId, target: called }, this.#random);
    for (const lane of this.#stage.peers.lanesBetween({ from: other.name, to: one.name })) stranger.replay(lane);
  }

  #randomOutageMs(): number {
    return this.#random.float() * this.#random.pick(OUTAGE_MS_MAX);
  }

  /** Runs `act` after `ms`, unless `heal` has been called by then. */
  #after(ms: number, act: () => void): void {
    this.#stage.timeline.queue.after(ms, () => {
      if (!this.#isHealed) act();
    });
  }

  /** Ends a fault after `ms`, or when `heal` is called, whichever comes first. */
  #endAfter(ms: number, end: () => void): void {
    const once = (): void => {
      if (this.#faultCleanups.delete(once)) end();
    };
    this.#faultCleanups.add(once);
    this.#after(ms, once);
  }
}
