// The members of a simulated run, named m1, m2, …
import type { MemberId } from "../../../base/index.ts";
import { deriveMemberId, type MemberConfig } from "../../../db/member/index.ts";
import { NEWEST_VERSION } from "../../../db/replica/index.ts";
import { ConnectionFaults } from "../peers/connection-faults.ts";
import { type PeerNetwork, peerUrlOf } from "../peers/peer-network.ts";
import { TransportJudge } from "../peers/transport-judge.ts";
import { type InitialCluster, PEER_SECRET, SERVE_DEFAULTS } from "./config.ts";
import { type MemberContext, VirtualMember } from "./member.ts";
import type { ApiSettings } from "./server.ts";
import { StateTracer } from "./state-tracer.ts";

export interface ClusterOptions {
  /** The number of initial members. Default: 3. */
  readonly size?: number | undefined;
  /** Overrides SERVE_DEFAULTS. */
  readonly config?: Partial<MemberConfig> | undefined;
  readonly api?: ApiSettings | undefined;
  readonly freeSpace?: MemberContext["freeSpace"];
  /** Whether the members authenticate each other with a shared secret. */
  readonly hasSecret?: boolean | undefined;
  /** Whether to check the peer transport's invariants. A violation fails the run with RuleBroken. */
  readonly judgesTransport?: boolean | undefined;
}

export class VirtualCluster {
  readonly connectionFaults: ConnectionFaults;
  readonly #context: MemberContext;
  readonly #byName = new Map<string, VirtualMember>();
  /** Excludes retired members. */
  readonly #byId = new Map<MemberId, VirtualMember>();

  constructor(peers: PeerNetwork, spawn: MemberContext["spawn"], options: ClusterOptions) {
    const { size = 3, config, freeSpace, api = {}, hasSecret = false, judgesTransport = false } = options;
    const { timeline } = peers.tcp.network;
    const tracer = timeline.journal.isTraced ? new StateTracer(timeline) : undefined;
    const transportJudge = judgesTransport ? new TransportJudge(peers) : undefined;
    this.connectionFaults = new ConnectionFaults(peers, transportJudge);
    this.#context = {
      peers,
      spawn,
      tracer,
      transportJudge,
      config,
      freeSpace,
      api,
      secret: hasSecret ? PEER_SECRET : undefined,
    };
    const token = config?.initialClusterToken ?? SERVE_DEFAULTS.initialClusterToken;
    const names = Array.from({ length: size }, (_, at) => `m${at + 1}`);
    for (const name of names) this.#add(name, deriveMemberId([peerUrlOf(name)], token), { names, state: "new" });
  }

  /** The members that haven't been retired. */
  get names(): readonly string[] {
    return [...this.#byId.values()].map(({ name }) => name);
  }

  /** The running leader of the highest term, or undefined if there is none, for example during an election. */
  get leader(): string | undefined {
    const replicas = [...this.#byId.values()].flatMap(({ name, running }) =>
      running ? [{ name, replica: running.replica }] : [],
    );
    const term = Math.max(...replicas.map(({ replica }) => replica.term));
    return replicas.find(({ replica }) => replica.role === "leader" && replica.term === term)?.name;
  }

  /** Whether all members are ready and use the newest cluster version. */
  get isReady(): boolean {
    for (const { isReady, running } of this.#byId.values())
      if (!isReady || running?.clusterVersion !== NEWEST_VERSION) return false;
    return true;
  }

  member(name: string): VirtualMember {
    const member = this.#byName.get(name);
    if (member === undefined) throw new RangeError(`unknown member ${name}; the members are ${this.names.join(", ")}`);
    return member;
  }

  peerUrlOf(name: string): string {
    return peerUrlOf(name);
  }

  /** Starts a member that the cluster has added, on an empty disk. */
  join(name: string, id: MemberId): void {
    this.#add(name, id, { names: [...this.names, name], state: "existing" });
  }

  /** Permanently stops a member that has been removed from the cluster. */
  retire(name: string): void {
    const member = this.member(name);
    member.retire();
    this.#byId.delete(member.id);
  }

  #add(name: string, id: MemberId, initialCluster: InitialCluster): void {
    const member = new VirtualMember({ name, id, initialCluster }, this.#context);
    this.#byName.set(name, member);
    this.#byId.set(id, member);
    this.#context.tracer?.registerMember(name, id);
  }
}
