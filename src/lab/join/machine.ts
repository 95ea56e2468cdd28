// A simulated host. It persists across server restarts and disk wipes, and restarts its server like a supervisor.

import type { Prng } from "../../base/index.ts";
import { type Peer, peerClusterId, sharesUrl } from "../../db/join/index.ts";
import type { ClusterMember } from "../../db/replica/index.ts";
import {
  type MemberIdentity,
  readIdentity,
  type ServerConfigError,
  type UndecidedCause,
} from "../../server/start/index.ts";
import {
  aliasUrls,
  DATA_LAYOUT,
  type DiskCondition,
  type DiskTiming,
  type Incarnation,
  type InitialCluster,
  PEER_SECRET,
  type PeerNetwork,
  type RunTimeline,
  restoreBackup,
  type ServerExit,
  type ServerProbe,
  type StartedMember,
  type TransportJudge,
  type VirtualConfig,
  VirtualProcess,
  VirtualServer,
  virtualConfig,
} from "../engine/index.ts";
import type { JoinCounts } from "./coverage-counters.ts";
import { type StoredIdentity, WatchedDirectory } from "./directory.ts";
import type { JoinPlan } from "./plan.ts";

const RESTART_MS_MAX = 1000;
const SHORT_LOGS = { snapshotCount: 4, keepEntries: 1, commitIntervalMs: 200 };
const SYNC_MS_MAX = 5;
const STALL = { chance: 0.3, msMax: 400 };

/** An operator error. "restore" restores a backup of the cluster as a single-member cluster, before the next start. */
type OperatorError =
  | { readonly type: "force"; readonly despiteLeader: boolean }
  | { readonly type: "restore" }
  | { readonly type: "other cluster"; readonly differs: "name" | "token" };

/** The parts of the run that a machine uses. */
export interface MachineContext {
  readonly timeline: RunTimeline;
  readonly plan: JoinPlan;
  readonly counts: JoinCounts;
  readonly peers: PeerNetwork;
  readonly transportJudge: TransportJudge;
  readonly machines: readonly JoinMachine[];
  /** The peerClusterId of each cluster or epoch that an operator error has created. */
  readonly foreignIds: Set<bigint>;
  /** The hosts in --initial-cluster of a process that starts now with this --initial-cluster-state. */
  initialPeers(state: InitialCluster["state"]): readonly string[];
  /** Creates the observer for a starting process. */
  probe(machine: JoinMachine, incarnation: Incarnation): ServerProbe;
  /** Returns a backup of the cluster, if it has data. */
  saveBackup(): Uint8Array | undefined;
  /** Called when the machine's directory has a new identity. */
  onNewIdentity(machine: JoinMachine, identity: StoredIdentity): void;
  /** Called when the machine's server has refused to start. */
  onStartRefused(machine: JoinMachine, error: ServerConfigError): void;
}

export class JoinMachine implements Peer {
  readonly name: string;
  /** The value of --name. */
  memberName: string;
  /** The operator error to apply at the next start. */
  operatorError: OperatorError | undefined;
  directory = new WatchedDirectory();
  /** The injected disk latency, which persists across crashes. See bad-disks.ts. */
  readonly diskCondition: DiskCondition = { logDelayMs: 0, storeHangs: false };
  /** Additional server settings. See space-faults.ts. */
  settings: Partial<VirtualConfig> = {};
  /** If true, the next process runs a buggy release that cannot open a store. */
  isFaultyRelease = false;
  /** The latest reason why the server is waiting to bootstrap or join a cluster. */
  waitCause: UndecidedCause | undefined;
  /** Whether the server waits at startup, because it has found a successor of its cluster. */
  isSuperseded = false;
  /** The cluster secret and the --initial-cluster-state for the next start. */
  secret = PEER_SECRET;
  state: InitialCluster["state"];
  /** The hosts in --initial-cluster at the latest start. */
  initialPeers: readonly string[] = [];
  /** Undefined while no process runs. */
  server: VirtualServer | undefined;
  readonly #context: MachineContext;
  readonly #process: VirtualProcess;
  /** The directory in which the machine last became a member of a checked cluster. */
  #memberDirectory: WatchedDirectory | undefined;

  /** The server starts asynchronously, unless `crash` is called first. */
  constructor(name: string, context: MachineContext) {
    this.name = name;
    this.memberName = name;
    const stateWithoutAuto = context.initialPeers("new").includes(name) ? "new" : "existing";
    this.state = context.plan.isAuto ? "auto" : stateWithoutAuto;
    this.#context = context;
    this.#process = new VirtualProcess(context.timeline, {
      name,
      kind: "member",
      boot: (incarnation) => this.#boot(incarnation),
    });
  }

  /** Whether --initial-cluster listed only this machine at the latest start. */
  get listsOnlyItself(): boolean {
    return this.initialPeers.join() === this.name;
  }

  get hasBeenMember(): boolean {
    return this.#memberDirectory !== undefined;
  }

  get peerUrls(): readonly [string] {
    return [this.#context.peers.urlOf(this.name)];
  }

  /** The running member. Undefined before it has started, or if it belongs to an unchecked (foreign) cluster. */
  get member(): StartedMember | undefined {
    return this.directory.isForeign ? undefined : this.server?.member;
  }

  /** Whether the server is running but has no usable identity yet. */
  get isJoining(): boolean {
    const { identity, isForeign } = this.directory;
    const isUsable =
      identity?.isRemoved === false && identity.replacementReason === undefined && !identity.needsNewEpoch;
    return this.server !== undefined && this.server.member === undefined && !isUsable && !isForeign;
  }

  /** Returns the current configuration, without any operator error. */
  config(): VirtualConfig {
    const { plan, machines } = this.#context;
    const initialMembers = machines.filter(({ name }) => this.#context.initialPeers(this.state).includes(name));
    const replicaLimits = plan.hasShortLogs ? SHORT_LOGS : {};
    return {
      ...virtualConfig(this.name, { names: [], state: this.state }, { replicaLimits }),
      name: this.memberName,
      initialAdvertisePeerUrls: this.peerUrls,
      initialCluster: initialMembers.map(({ memberName, peerUrls }) => ({ name: memberName, peerUrls })),
      clusterSize: plan.clusterSize,
      ...this.settings,
    };
  }

  /** Returns the entry that leads to this machine in the member list of `leader`. It may have an alias as its URL. */
  entryAt(leader: JoinMachine | undefined): ClusterMember | undefined {
    const own = { peerUrls: [...this.peerUrls, aliasUrls(this.name).working] };
    return leader?.member?.replicated.replica.members().find((member) => sharesUrl(member, own));
  }

  /** Gives the machine a new address. The server must be down. */
  move(): void {
    this.#context.peers.move(this.name);
    this.directory.recordFault("moved");
  }

  /**
   * Kills the process, and keeps the machine down until the returned function is called. `random` decides which
   * unsynced data survives.
   */
  crash(why: string, random: Prng): () => void {
    const restart = this.#process.holdDown(why);
    this.directory.files.crash(random);
    this.inspectDirectory();
    return restart;
  }

  /** Crashes the machine, and lets it boot again without keeping it down. */
  reboot(why: string, random: Prng): void {
    const restart = this.crash(why, random);
    restart();
  }

  /** Replaces the data directory as `keelson snapshot restore` does with `flags`. The server must be down. */
  restore(backup: Uint8Array, flags: Partial<VirtualConfig>): void {
    const files = restoreBackup(backup, { ...this.config(), ...flags });
    const identity = readIdentity(DATA_LAYOUT.identity, files);
    if (identity !== undefined) this.#context.foreignIds.add(peerClusterId(identity));
    this.directory = new WatchedDirectory(files);
    this.inspectDirectory();
  }

  /** Updates `directory` from its files. A rule violation or a corrupt file fails the run. */
  inspectDirectory(): void {
    const { timeline } = this.#context;
    try {
      const identity = this.directory.refresh(timeline.queue.now, (found) => this.#isForeign(found));
      if (identity === undefined) return;
      this.#memberDirectory = this.directory;
      this.#context.onNewIdentity(this, identity);
    } catch (error) {
      timeline.fail(error); // the caller may be a process that has just crashed, whose errors are dropped
    }
  }

  #boot(incarnation: Incarnation): void {
    const { plan, peers, transportJudge } = this.#context;
    if (this.operatorError?.type === "restore") this.#restoreAlone();
    this.initialPeers = this.#context.initialPeers(this.state);
    this.waitCause = undefined;
    const server = new VirtualServer(incarnation, {
      config: { ...this.config(), ...this.#mistakenFlags() },
      api: undefined,
      secret: this.secret,
      isFaultyRelease: this.isFaultyRelease,
      isDamaged: this.directory.identity?.replacementReason === "damaged",
      disk: this.directory.files,
      pace: { ...diskTiming(plan), condition: this.diskCondition },
      peers,
      transportJudge: {
        watch: (...args) => (this.#refreshedDirectory().isForeign ? args[0] : transportJudge.watch(...args)),
      },
      probe: this.#context.probe(this, incarnation),
    });
    this.server = server;
    incarnation.onDeath(() => {
      this.server = undefined;
      this.isSuperseded = false;
    });
    server.run((why) => this.#onExit(why, incarnation.random));
  }

  #restoreAlone(): void {
    const backup = this.#context.saveBackup();
    this.operatorError = undefined;
    if (backup === undefined) return;
    const initialCluster = [{ name: this.memberName, peerUrls: this.peerUrls }];
    this.restore(backup, { initialCluster, initialClusterToken: `restore ${this.#context.timeline.queue.now}` });
    this.directory.isSplit = true;
  }

  #refreshedDirectory(): WatchedDirectory {
    this.inspectDirectory();
    return this.directory;
  }

  #isForeign(identity: MemberIdentity): boolean {
    const { foreignIds, plan } = this.#context;
    const { operatorError, directory } = this;
    const id = peerClusterId(identity);
    if (identity.forcing === true || operatorError?.type === "other cluster") foreignIds.add(id);
    if (identity.forcing === true && operatorError?.type === "force") directory.isSplit = !operatorError.despiteLeader;
    if (foreignIds.has(id)) return true;
    // The first member of a cluster that grew by hand bootstraps again if it loses its disk, even with the same IDs.
    const isFirstMemberAgain =
      !plan.isAuto && identity.firstMembers.length === 1 && (this.#memberDirectory ?? directory) !== directory;
    directory.isSplit ||= isFirstMemberAgain;
    return isFirstMemberAgain;
  }

  #mistakenFlags(): Partial<VirtualConfig> {
    const { operatorError, memberName, peerUrls } = this;
    if (operatorError === undefined || operatorError.type === "restore") return {};
    if (operatorError.type === "force")
      return { forceNewCluster: true, forceDespiteLeader: operatorError.despiteLeader };
    const name = operatorError.differs === "name" ? "other" : memberName;
    const alone = { name, initialCluster: [{ name, peerUrls }] };
    return operatorError.differs === "token"
      ? { ...alone, initialClusterToken: "other", isTokenExplicit: true }
      : alone;
  }

  #onExit(why: ServerExit, random: Prng): void {
    const isRefusal = typeof why !== "string";
    if (why === "faulty release") this.#context.counts["starts: failed by a faulty release"]++;
    if (isRefusal) this.#context.onStartRefused(this, why);
    const restart = this.#process.holdDown(isRefusal ? "refused to start" : why);
    this.#context.timeline.queue.after(random.float() * RESTART_MS_MAX, restart);
  }
}

export function diskTiming({ hasStallingDisks }: JoinPlan): DiskTiming {
  return {
    randomSyncMs(random) {
      const isStalled = hasStallingDisks && random.chance(STALL.chance);
      return random.float() * (isStalled ? STALL.msMax : SYNC_MS_MAX);
    },
    flushMs: 500,
    openingMsMax: 150,
  };
}
