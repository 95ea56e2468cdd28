// One host over all its processes and data directories, with the supervisor that restarts its server.
import type { Prng } from "../../base/index.ts";
import type { Peer } from "../../db/join/index.ts";
import type { ServerConfigError } from "../../server/start/index.ts";
import {
  type DiskCondition,
  type DiskPace,
  type Incarnation,
  type InitialCluster,
  PEER_SECRET,
  type PeerNetwork,
  peerUrlOf,
  type RunTimeline,
  type ServerExit,
  type ServerProbe,
  type StartedMember,
  type TransportJudge,
  VirtualProcess,
  VirtualServer,
  virtualConfig,
} from "../engine/index.ts";
import { type StoredIdentity, WatchedDirectory } from "./directory.ts";
import type { JoinPlan } from "./plan.ts";

const RESTART_MS_MAX = 1000;
const SHORT_LOGS = { snapshotCount: 4, keepEntries: 1, commitIntervalMs: 200 };
const SYNC_MS_MAX = 5;
const STALL = { chance: 0.3, msMax: 400 };

/** The run around the machines. */
export interface MachineContext {
  readonly timeline: RunTimeline;
  readonly plan: JoinPlan;
  readonly peers: PeerNetwork;
  readonly transportJudge: TransportJudge;
  /** The names in --initial-cluster of a process that starts now. */
  initialPeers(): readonly string[];
  /** The observer of a process that starts now. */
  probe(machine: JoinMachine, incarnation: Incarnation): ServerProbe;
  /** The machine's directory has a new identity. */
  identified(machine: JoinMachine, identity: StoredIdentity): void;
  /** Its server has refused to start, and has exited. */
  refused(machine: JoinMachine, error: ServerConfigError): void;
}

export class JoinMachine implements Peer {
  readonly name: string;
  readonly peerUrls: readonly [string];
  directory = new WatchedDirectory();
  /** It outlasts crashes. See bad-disks.ts. */
  readonly diskCondition: DiskCondition = { logDelayMs: 0, storeHangs: false };
  /** The secret and the --initial-cluster-state of its next process. */
  secret = PEER_SECRET;
  state: InitialCluster["state"];
  /** The names in --initial-cluster of its latest process. */
  initialPeers: readonly string[] = [];
  /** Undefined while no process runs. */
  server: VirtualServer | undefined;
  readonly #context: MachineContext;
  readonly #process: VirtualProcess;

  /** It starts in a later event, unless it is held down. */
  constructor(name: string, context: MachineContext) {
    this.name = name;
    this.peerUrls = [peerUrlOf(name)];
    this.state = context.plan.isAuto ? "auto" : "new";
    this.#context = context;
    this.#process = new VirtualProcess(context.timeline, {
      name,
      kind: "member",
      boot: (incarnation) => this.#boot(incarnation),
    });
  }

  /** Undefined until its process has started a member. */
  get member(): StartedMember | undefined {
    return this.server?.member;
  }

  /** Its process runs, and has no usable identity yet. */
  get isNewcomer(): boolean {
    return this.server !== undefined && this.directory.identity?.isRemoved !== false;
  }

  /**
   * Kills the process, and keeps the machine down until the result is called. `random` decides what unsynced data
   * survives.
   */
  crash(why: string, random: Prng): () => void {
    const restart = this.#process.holdDown(why);
    this.directory.files.crash(random);
    this.inspectDirectory();
    return restart;
  }

  /** Updates `directory` from its files. A broken rule, or a damaged file, fails the run. */
  inspectDirectory(): void {
    const { timeline } = this.#context;
    try {
      const identity = this.directory.refresh(timeline.queue.now);
      if (identity !== undefined) this.#context.identified(this, identity);
    } catch (error) {
      timeline.fail(error); // the caller may be a process that has just crashed, whose errors are dropped
    }
  }

  #boot(incarnation: Incarnation): void {
    const { plan, peers, transportJudge } = this.#context;
    this.initialPeers = this.#context.initialPeers();
    const replicaLimits = plan.hasShortLogs ? SHORT_LOGS : {};
    const server = new VirtualServer(incarnation, {
      config: virtualConfig(this.name, { names: this.initialPeers, state: this.state }, { replicaLimits }),
      api: undefined,
      secret: this.secret,
      disk: this.directory.files,
      pace: { ...diskPace(plan), condition: this.diskCondition },
      peers,
      transportJudge,
      probe: this.#context.probe(this, incarnation),
    });
    this.server = server;
    incarnation.atDeath(() => {
      this.server = undefined;
    });
    server.run((why) => this.#exited(why, incarnation.random));
  }

  #exited(why: ServerExit, random: Prng): void {
    const isRefusal = typeof why !== "string";
    if (isRefusal) this.#context.refused(this, why);
    const restart = this.#process.holdDown(isRefusal ? "refused to start" : why);
    this.#context.timeline.queue.after(random.float() * RESTART_MS_MAX, restart);
  }
}

function diskPace({ hasStallingDisks }: JoinPlan): DiskPace {
  return {
    drawSyncMs(random) {
      const isStalled = hasStallingDisks && random.chance(STALL.chance);
      return random.float() * (isStalled ? STALL.msMax : SYNC_MS_MAX);
    },
    flushMs: 500,
    openingMsMax: 150,
  };
}
