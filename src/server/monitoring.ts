// Observes a running member, and updates the Prometheus metrics and the web UI's activity history and trace.

import { CLUSTER_VERSION, ETCD_VERSION, type Method } from "../db/api/index.ts";
import { idText, type MemberObserver, type ReplicatedMember } from "../db/member/index.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { dataLayout } from "./identity/index.ts";
import { measureDisk } from "./metrics/disk-metrics.ts";
import { MemberMetrics, type MemberSample } from "./metrics/member-metrics.ts";
import { measureRepairs } from "./metrics/repair-metrics.ts";
import type { Repairs } from "./metrics/repairs.ts";
import { measureReplica } from "./metrics/replica-metrics.ts";
import type { Peers } from "./peers/peers.ts";
import type { StepState } from "./start/wait-reporter.ts";
import { measureSecurity, type Security } from "./tls/index.ts";
import { Activity } from "./ui/activity.ts";
import { ClusterView } from "./ui/cluster-view.ts";
import { Recorder } from "./ui/recorder.ts";

export interface MonitoringOptions {
  readonly security: Security;
  /** The version of Keelson. */
  readonly version: string;
  /** Log lines dropped since the start. */
  readonly droppedLogLines: () => number;
  /** Shared across restarts of the member within this process. */
  readonly repairs: Repairs;
}

type PeerStates = Pick<Peers, "statistics" | "activeForMs"> & { readonly hasConflict?: boolean };

const NO_PEERS: PeerStates = { statistics: () => new Map(), activeForMs: () => undefined };

/** A member that has finished starting, with the state of its web UI. */
interface AttachedMember {
  readonly member: ReplicatedMember;
  readonly peers: PeerStates;
  readonly activity: Activity;
  readonly recorder: Recorder;
  readonly view: ClusterView;
}

/** Created before the member, so that /metrics is available during startup. */
export class Monitoring {
  readonly metrics: MemberMetrics;
  /** For startMember. */
  readonly observer: MemberObserver;
  readonly #config: ServerConfig;
  readonly #options: MonitoringOptions;
  #observed: AttachedMember | undefined;
  #waitCause: StepState["cause"];

  constructor(config: ServerConfig, options: MonitoringOptions) {
    const versions = { server: ETCD_VERSION, cluster: CLUSTER_VERSION, keelson: options.version };
    const metrics = new MemberMetrics({ ...options, versions });
    measureSecurity(metrics.registry, options.security);
    measureDisk(metrics.registry, config.dataDir);
    measureRepairs(metrics.registry, dataLayout(config), () => this.#waitCause);
    this.metrics = metrics;
    this.#config = config;
    this.#options = options;
    this.observer = {
      sent: (messages) => this.#observed?.recorder.sent(messages),
      received: (message) => {
        this.#observed?.activity.received(message);
        this.#observed?.recorder.received(message);
      },
      turnEnded: () => {
        if (this.#observed === undefined) return;
        const { member, activity, recorder } = this.#observed;
        activity.observe(member.replica);
        recorder.observe(member.replica);
      },
      appended: (seconds) => {
        metrics.walSync.observe(seconds);
        this.#observed?.activity.synced(seconds);
      },
      slowTurn: () => metrics.slowApplies.inc(),
      lateHeartbeat: () => metrics.heartbeatFailures.inc(),
      replica: measureReplica(metrics.registry, () => performance.now()),
      repaired: (kind) => options.repairs.count(kind),
    };
  }

  /** Undefined until `attach`. */
  get view(): ClusterView | undefined {
    return this.#observed?.view;
  }

  /** Called when startup reaches a new step. */
  onStartupStep({ isLong, cause }: StepState): void {
    this.#waitCause = isLong ? cause : undefined;
  }

  attach(member: ReplicatedMember, peers = NO_PEERS): void {
    const { security, version } = this.#options;
    const uiState = { member, activity: new Activity(), recorder: new Recorder() };
    const view = new ClusterView({
      ...uiState,
      config: this.#config,
      replica: member.replica,
      access: security.peers,
      version,
    });
    this.#waitCause = undefined;
    this.#observed = { ...uiState, peers, view };
    this.metrics.readFrom(() => sampleOf(member, peers));
  }

  /** A client's call has ended with this gRPC status. */
  handled(method: Method, status: number, ms: number): void {
    if (status === 0) this.#observed?.activity.handled(method, ms);
    this.#observed?.recorder.called(method, status, ms);
  }

  /** Call it once per second. */
  endSecond(): void {
    if (this.#observed === undefined) return;
    const { member, peers, activity } = this.#observed;
    const connected = member.cluster.members().filter(({ id }) => peers.activeForMs(id) !== undefined);
    activity.endSecond(connected.map(({ id }) => idText(id)));
  }
}

function sampleOf(member: ReplicatedMember, peers: PeerStates): MemberSample {
  const { store } = member.watchable;
  return {
    status: member.status(),
    leader: member.leader,
    isLearner: member.isLearner,
    clusterId: member.clusterId,
    memberId: member.memberId,
    hasConflict: peers.hasConflict === true,
    proposalsPending: member.replica.pendingProposals,
    ...member.counts,
    storeRevision: store.revision,
    compactRevision: store.compactRevision,
    liveKeys: store.liveKeys,
    storeBytes: store.sizeBytes,
    spaceUsed: member.replica.space.used,
    leases: store.leaseCount,
    authRevision: member.auth.revision,
    appendedBytes: member.replica.appendedBytes,
    isInstallingSnapshot: member.replica.isInstallingSnapshot,
    watching: member.watchable.metrics(),
    operations: store.operations,
    peers: peers.statistics(),
    get others() {
      const others = member.cluster.members().filter(({ id }) => id !== member.memberId);
      return others.map(({ id }) => ({ id, isConnected: peers.activeForMs(id) !== undefined }));
    },
    alarms: member.alarms.list(),
  };
}
