// Wires together the parts of one `join` run: the machines, the network, the checkers and the write workload.
import { encodeText, type MemberId } from "../../base/index.ts";
import type { JoinRequest } from "../../db/join/index.ts";
import type { MemberCommand } from "../../db/replica/index.ts";
import type { ServerConfigError } from "../../server/start/index.ts";
import {
  ConnectionFaults,
  type Incarnation,
  type InitialCluster,
  PeerNetwork,
  type RunTimeline,
  type ServerProbe,
  saveBackup,
  TransportJudge,
  VirtualNetwork,
  type VirtualProcess,
  VirtualTcp,
} from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { ClusterHistory } from "./cluster-history.ts";
import { emptyJoinCounts, type Step } from "./coverage-counters.ts";
import { type StoredIdentity, WatchedDirectory } from "./directory.ts";
import { JoinJudge } from "./judge.ts";
import { JoinMachine, type MachineContext } from "./machine.ts";
import { ManualMembership } from "./manual-membership.ts";
import type { JoinPlan } from "./plan.ts";
import { admissionStep, type ProbeContext, StartProbe } from "./probe.ts";
import { SplitMembers } from "./split-members.ts";
import { StoppedSides } from "./stopped-sides.ts";
import { Stranger } from "./stranger.ts";

const WRITE_EVERY_MS = 250;
/** The range of `writtenKey`. */
export const WRITTEN_KEYS = { key: encodeText("k0"), rangeEnd: encodeText("k:") };

export class JoinStage implements MachineContext, ProbeContext {
  readonly timeline: RunTimeline;
  readonly plan: JoinPlan;
  readonly counts = emptyJoinCounts();
  readonly network: VirtualNetwork;
  readonly peers: PeerNetwork;
  readonly connectionFaults: ConnectionFaults;
  readonly machines: readonly JoinMachine[];
  readonly stranger: Stranger;
  readonly judge: JoinJudge;
  readonly transportJudge: TransportJudge;
  readonly splitMembers: SplitMembers = new SplitMembers(this);
  /** Undefined with `auto`. */
  readonly manualMembership: ManualMembership | undefined;
  /** The ids that the operator has asked to add. */
  readonly addedByHand = new Set<MemberId>();
  readonly foreignIds = new Set<bigint>();
  /** Processes that the checkers do not observe, such as cloned machines. */
  readonly uncheckedProcesses: VirtualProcess[] = [];
  readonly writes = { begun: 0, acknowledged: 0, lastAcknowledgedBeganMs: -1 };
  /** The machines that may refuse to start, because an episode has wiped or removed them. */
  readonly mayRefuse = new Set<JoinMachine>();
  /** The machines that have refused to start since an episode last cleared this set. */
  readonly haveRefused = new Set<JoinMachine>();
  /** JoinFaults sets these two hooks. */
  onStep: (machine: JoinMachine, step: Step) => void = () => undefined;
  onJoinRequest: (machine: JoinMachine, request: JoinRequest) => void = () => undefined;

  constructor(timeline: RunTimeline, plan: JoinPlan) {
    this.timeline = timeline;
    this.plan = plan;
    this.network = new VirtualNetwork(timeline);
    this.peers = new PeerNetwork(new VirtualTcp(this.network), plan);
    this.transportJudge = new TransportJudge(this.peers);
    this.connectionFaults = new ConnectionFaults(this.peers, this.transportJudge);
    this.stranger = new Stranger(this.peers);
    this.machines = hostNames(plan.sizes.at(-1)?.hosts).map((name) => new JoinMachine(name, this));
    this.manualMembership = plan.isAuto ? undefined : new ManualMembership(this);
    const { peers, counts, machines, addedByHand } = this;
    const committed = (cluster: ClusterHistory, command: MemberCommand): void => {
      const [change, leader] = [admissionStep(command), this.leaderOf(cluster)];
      if (change !== undefined && leader !== undefined) this.onStep(leader, `committing ${change}`);
    };
    this.judge = new JoinJudge({ timeline, peers, counts, machines, addedByHand, committed });
    this.#keepWriting();
  }

  get nowMs(): number {
    return this.timeline.queue.now;
  }

  /** Whether all voters have moved and some have no new epoch yet. No disk may be lost during that time. */
  get isRelocating(): boolean {
    return this.machines.some(({ directory }) => directory.identity?.needsNewEpoch);
  }

  /** Returns the leader with the highest term in a cluster, by default the most recently bootstrapped cluster. */
  leaderOf(cluster = this.judge.clusters.at(-1)): JoinMachine | undefined {
    const termOf = ({ member }: JoinMachine): number => member?.replicated.replica.term ?? 0;
    const leaders = cluster
      ?.machinesWithData(this.machines)
      .filter(({ member }) => member?.replicated.replica.role === "leader");
    return leaders?.toSorted((one, other) => termOf(other) - termOf(one))[0];
  }

  /** With the state `new`, a member keeps the flags with which it bootstrapped the cluster. */
  initialPeers(state: InitialCluster["state"] = "auto"): readonly string[] {
    const { sizes } = this.plan;
    const size = state === "new" ? sizes[0] : sizes.findLast(({ atMs }) => atMs <= this.nowMs);
    return hostNames(size?.initialPeers);
  }

  probe(machine: JoinMachine, incarnation: Incarnation): ServerProbe {
    this.judge.recordBoot(machine);
    return new StartProbe(machine, incarnation, this).events;
  }

  /** Returns a backup of the member that has the longest log, or undefined if no member has started. */
  saveBackup(): Uint8Array | undefined {
    const lastIndexOn = ({ directory }: JoinMachine): number => directory.identity?.disk?.durable.log.lastIndex ?? 0;
    const members = this.judge.clusters.at(-1)?.machinesWithData(this.machines) ?? [];
    const [source] = members.filter(lastIndexOn).toSorted((one, other) => lastIndexOn(other) - lastIndexOn(one));
    return source && saveBackup(source.directory.files, source.config());
  }

  onNewIdentity(machine: JoinMachine, identity: StoredIdentity): void {
    this.judge.identified(machine, identity);
  }

  /**
   * Handles a refusal to start as an operator would, by wiping a corrupt directory or removing a rejected flag. Throws
   * RuleBroken if the refusal is unexpected.
   */
  onStartRefused(machine: JoinMachine, { message }: ServerConfigError): void {
    this.counts["starts: refused"]++;
    this.haveRefused.add(machine);
    if (this.#hasUnrepairableDamage(machine)) machine.directory = new WatchedDirectory();
    else if (machine.operatorError?.type === "force" && !machine.operatorError.despiteLeader)
      machine.operatorError = undefined;
    else if (!this.mayRefuse.has(machine) && !needsMemberAdd(machine))
      throw new RuleBroken(
        "liveness",
        "no crash prevents the next start",
        `${machine.name} refuses to start: ${message}`,
      );
  }

  /** Returns whether the machine has corruption that it cannot repair. With `auto`, records an exclusion. */
  #hasUnrepairableDamage({ directory, state, listsOnlyItself }: JoinMachine): boolean {
    const { lacksIdentity, isUnreadable, identity } = directory;
    if (!lacksIdentity && !isUnreadable && identity?.replacementReason !== "damaged") return false;
    if (state !== "auto") return true;
    if (lacksIdentity) this.judge.exclude("excluded: files without an identity");
    else if (listsOnlyItself) this.judge.exclude("excluded: a damaged member that is its own only seed");
    return lacksIdentity || listsOnlyItself;
  }

  /** Sends an operator's command to the leader, if there is one. Errors are ignored. */
  runOperatorCommand(command: MemberCommand, target: JoinMachine, done?: () => void): void {
    const { server, member } = this.leaderOf() ?? {};
    if (server === undefined || member === undefined) return;
    if (command.type === "alarm" && command.action === "activate") target.directory.recordFault("CORRUPT alarm");
    this.annotate(`${command.type} of ${target.name} by the operator`);
    server.incarnation.deliver(() => void member.replicated.execute(command).then(done, () => undefined));
  }

  /** Wipes a rolled-back volume, as the operator must once a leader has detected it, before its member takes part. */
  discardVolume(machine: JoinMachine): void {
    if (machine.directory.identity?.detectedRollback === undefined)
      this.judge.exclude("excluded: an older volume that no leader notices");
    machine.reboot("discarded", this.timeline.random("operator"));
    machine.directory = new WatchedDirectory();
  }

  annotate(text: string): void {
    this.timeline.emit((at) => ({ type: "annotation", at, text, topic: "fault" }));
  }

  /** Kills every process. */
  end(): Promise<void> {
    for (const { server } of this.machines) server?.incarnation.kill();
    for (const { incarnation } of [this.stranger, ...this.uncheckedProcesses]) incarnation.kill();
    return this.peers.releaseParsers();
  }

  /** Periodically puts a new key through a random member that serves clients, and runs the other periodic tasks. */
  #keepWriting(): void {
    const random = this.timeline.random("writes");
    const stoppedSides = new StoppedSides(this);
    const next = (): void => {
      this.timeline.queue.after(WRITE_EVERY_MS, next);
      this.manualMembership?.grow();
      this.splitMembers.check();
      stoppedSides.check();
      const serving = this.machines.filter(
        ({ member, directory }) =>
          member?.replicated.isCatchingUp === false && directory.identity?.replacementReason === undefined,
      );
      for (const machine of serving) this.judge.requireCaughtUp(machine);
      if (serving.length > 0) this.#write(random.pick(serving));
    };
    next();
  }

  #write({ server, member }: JoinMachine): void {
    if (server === undefined || member === undefined) return;
    const { writes, nowMs: beganMs } = this;
    const key = writtenKey(++writes.begun);
    const put = async (): Promise<void> => {
      const result = await member.replicated.execute({
        type: "put",
        request: { key: encodeText(key), value: encodeText(key) },
      });
      if ("refused" in result) return;
      this.judge.clusterOf(member.replicated.clusterId)?.acknowledged.push(key);
      writes.acknowledged++;
      writes.lastAcknowledgedBeganMs = Math.max(writes.lastAcknowledgedBeganMs, beganMs);
    };
    server.incarnation.deliver(() => void put().catch(() => undefined)); // only acknowledged writes are checked
  }
}

/** Each write has its own key, and stores that key as its value. */
export function writtenKey(number: number): string {
  return `k${number}`;
}

function hostNames(length = 0): readonly string[] {
  return Array.from({ length }, (_, at) => `h${at + 1}`);
}

/** Without `auto`, an empty directory needs the operator, unless its machine is still to bootstrap the cluster. */
function needsMemberAdd({ state, hasBeenMember, directory }: JoinMachine): boolean {
  return directory.identity === undefined && (state === "existing" || (state === "new" && hasBeenMember));
}
