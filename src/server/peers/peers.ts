// A member's peers over TCP: the transport of Raft's messages, and HTTP requests on the same ports.

import type { Timer } from "../../base/index.ts";
import {
  KnownMembers,
  ListenError,
  locatedMembers,
  type PeerStatistics,
  type Runtime,
  TcpTransport,
} from "../../db/adapters/peers/index.ts";
import {
  addressRefusal,
  isSameEpoch,
  type Newcomer,
  peerClusterId,
  sharesUrl,
  type Unfitness,
} from "../../db/join/index.ts";
import {
  type EventLog,
  idText,
  type LogEvent,
  type MemberPeers,
  type PeerListener,
  startAnnouncing,
  type TransferOutcome,
} from "../../db/member/index.ts";
import {
  type ClusterMember,
  memberIdOf,
  nodeIdOf,
  type PeerMessage,
  RESTORED,
  type StateHash,
} from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import { isSecure } from "../config/values.ts";
import { drawId, type MemberIdentity, originOf } from "../identity/index.ts";
import { probeIpv6Twins } from "../ports/dual-stack.ts";
import { removeStaleSocket } from "../ports/stale-socket.ts";
import { RefusalLog } from "../tls/refusal-log.ts";
import { announce, notifyUnfit } from "./join-requests.ts";
import { answerToPost, requestTransfer } from "./leader-transfer.ts";
import { type GuardOptions, servePeerHttp } from "./peer-http.ts";
import type { PeerAccess } from "./peer-request.ts";
import { callBack } from "./process-request.ts";
import { askBy, askMemberBy, type RemoteMember, reportIn } from "./remote-cluster.ts";
import { RivalWatch } from "./rival-watch.ts";

/**
 * A removed member stays connected for this long. It may still forward writes until it learns of its removal, and needs
 * the leader's rejection to tell its clients that they were not applied.
 */
const REMOVAL_GRACE_MS = 500;

type PeerUrls = ReadonlyMap<string, readonly string[]>;

type Access = PeerAccess & { readonly runtime: Runtime };

/** A member's record, or a stand-in while it has none. */
interface IdentitySource {
  readonly identity: MemberIdentity;
}

type Searching = Pick<Newcomer, "report" | "moved" | "announced">;

/** The state that changes while the member starts. */
interface Self extends IdentitySource {
  /** Until it runs, it answers as a first member that has cast no vote. Otherwise it is silent. */
  isBlank: boolean;
  source: IdentitySource;
  /** Until the identity is final. */
  newcomer: PeersOptions["newcomer"];
  /** The member runs with --initial-cluster-state=auto. */
  readonly isAuto: boolean;
  /** See process-request.ts. 0 without `auto`. */
  readonly processId: bigint;
  /** --initial-cluster-token. */
  readonly token: string;
  listener: PeerListener | undefined;
  /** Set while a member with `auto` runs. */
  rivals: RivalWatch | undefined;
  readonly isConnected: (member: bigint) => boolean;
  /** The versions of peers that have connected; some do before `connect` is called. */
  readonly versions: Map<string, number>;
}

interface PeersOptions {
  readonly identity: MemberIdentity;
  /** The data directory was empty, and the flags describe a new cluster. */
  readonly isFirstStart: boolean;
  /** The member has no identity yet, and runs with `auto`. */
  readonly newcomer: Searching | undefined;
  readonly access: Access;
  readonly log: EventLog;
  readonly onRoundTrip: (peer: string, seconds: number) => void;
  /** See GuardOptions.answerGet. */
  readonly answerPage: (url: URL) => Promise<string> | string | undefined;
}

interface PeersParts {
  readonly self: Self;
  readonly known: KnownMembers;
  readonly access: Access;
  readonly config: StartConfig;
  readonly log: EventLog;
}

export class Peers implements MemberPeers {
  readonly #transport: TcpTransport;
  readonly #self: Self;
  readonly #known: KnownMembers;
  readonly #access: Access;
  readonly #config: StartConfig;
  readonly #log: EventLog;
  #announcing: Timer | undefined;
  /** The peers that the transport has. */
  #peerUrls: PeerUrls = new Map();
  #disconnecting: Timer | undefined;

  private constructor(transport: TcpTransport, { self, known, access, config, log }: PeersParts) {
    this.#transport = transport;
    this.#self = self;
    this.#known = known;
    this.#access = access;
    this.#config = config;
    this.#log = log;
  }

  /**
   * Opens the peer ports. Throws ServerConfigError if one can't be opened. Other members must wait until `connect` is
   * called.
   */
  static async listen(
    config: StartConfig,
    { identity, isFirstStart, newcomer, access, log, onRoundTrip, answerPage }: PeersOptions,
  ): Promise<Peers> {
    const { runtime } = access;
    const isAuto = config.initialClusterState === "auto";
    const self: Self = {
      source: { identity },
      get identity() {
        return this.source.identity;
      },
      newcomer,
      isBlank: isFirstStart,
      isAuto,
      processId: isAuto ? drawId(runtime) : 0n,
      token: config.initialClusterToken,
      listener: undefined,
      rivals: undefined,
      isConnected: (id) => id === self.identity.memberId || peers?.activeForMs(id) !== undefined,
      versions: new Map(),
    };
    const known = new KnownMembers({
      clock: runtime.clock,
      clusterId: () => peerClusterId(self.identity),
      memberId: () => self.identity.memberId,
      members: () => membersOf(self),
      wasRemoved: (id) => self.listener?.replica.wasRemoved(id) === true,
      ask: async (urls) => (await askBy(access)(urls)).map((list) => ({ ...list, clusterId: peerClusterId(list) })),
      onChange: () => peers?.membersChanged(),
    });
    const refusals = new RefusalLog(
      (address, reason) => log.warn({ address, reason }, "refused to tell a caller the members of the cluster"),
      runtime.clock,
    );
    let peers: Peers | undefined;
    for (const { socketFile } of config.listenPeerUrls)
      if (socketFile !== undefined) await removeStaleSocket(socketFile);
    try {
      const transport = await TcpTransport.listen({
        get clusterId() {
          return peerClusterId(self.identity);
        },
        get memberId() {
          return nodeIdOf(self.identity.memberId);
        },
        listen: (await probeIpv6Twins(config.listenPeerUrls, log)).map((endpoint) => ({
          host: endpoint.host === "localhost" ? "127.0.0.1" : endpoint.host,
          port: endpoint.port,
          ipv6Only: endpoint.ipv6Only,
          isSecure: isSecure(endpoint),
          socketFile: endpoint.socketFile,
        })),
        ...access,
        onMessage: (message) => self.listener?.received(message),
        isStarting: () => self.listener === undefined,
        refuses: (from) => known.refusalOf(from),
        onRemoved: () => self.listener?.removed(),
        onVersion: (peer, version) => {
          self.versions.set(peer, version);
          self.listener?.connected(memberIdOf(peer), version);
        },
        onDied: (peer) => self.listener?.died(memberIdOf(peer)),
        onRoundTrip,
        onHttp: servePeerHttp(() => reportOf(self), {
          secret: access.secret,
          runtime,
          refused: (address, reason) => refusals.refused(address, reason),
          answerGet: (url) => self.listener && answerPage(url),
          answerPost: (url) => answerToPost(url, (target) => self.listener?.transferLeadership(target)),
          auto: isAuto ? autoHandlers(self, access) : undefined,
        }),
        log: (level, text, event: LogEvent | undefined) => {
          if (event === undefined) log[level](text);
          else log[level]({ event }, text);
        },
        nameOf: (peer) => self.listener?.replica.members().find(({ id }) => nodeIdOf(id) === peer)?.name,
      });
      peers = new Peers(transport, { self, known, access, config, log });
      return peers;
    } catch (error) {
      if (!(error instanceof ListenError)) throw error;
      throw new ServerConfigError(`--listen-peer-urls: ${error.message}`);
    }
  }

  /** The id under which this process answers at its peer URLs. */
  get processId(): bigint {
    return this.#self.processId;
  }

  /** Whether this member is unready because another cluster claims it. */
  get hasRival(): boolean {
    return this.#self.rivals?.hasRival === true;
  }

  /** The identity has turned out to be unusable, and `newcomer` looks for another. */
  search(newcomer: Searching & IdentitySource): void {
    this.#self.newcomer = newcomer;
    this.#self.source = newcomer;
  }

  /** Its log shows that this first member has cast no vote, so it may say that before it runs. */
  answerAsBlank(): void {
    this.#self.isBlank = true;
  }

  /** Sets the final identity, before `connect`: the answers of the peers may have changed it. */
  identify(record: IdentitySource): void {
    this.#self.newcomer = undefined;
    this.#self.source = record;
  }

  connect(listener: PeerListener): void {
    this.#self.listener = listener;
    for (const [peer, version] of this.#self.versions) listener.connected(memberIdOf(peer), version);
    this.membersChanged();
    if (!this.#self.isAuto) return;
    const { runtime } = this.#access;
    const quiet = quietly(this.#access);
    const cluster = { tokens: tokensOf(this.#self), peerClusterId: peerClusterId(this.#self.identity) };
    this.#self.rivals = this.#watchRivals();
    this.#announcing = startAnnouncing(listener.replica, {
      memberId: this.#self.identity.memberId,
      name: this.#config.name,
      seeds: this.#config.initialCluster,
      members: () => membersOf(this.#self),
      clock: runtime.clock,
      announce: (peer, announcement) =>
        announce(peer, { ...announcement, ...cluster, leftUrls: this.#leftUrls() }, quiet),
      silentForMs: (id) => this.#transport.silentForMs(nodeIdOf(id)),
    });
  }

  /** See Announcement.leftUrls. A URL of a seed is in use, too: its member may be between its removal and its addition. */
  #leftUrls(): readonly string[] | undefined {
    const used = [...membersOf(this.#self), ...this.#config.initialCluster];
    const former = this.#self.identity.relocation?.flatMap(({ from }) => from);
    return former?.filter((url) => !used.some((peer) => sharesUrl(peer, { peerUrls: [url] })));
  }

  #watchRivals(): RivalWatch {
    const self = this.#self;
    const { name, initialAdvertisePeerUrls: peerUrls, initialCluster } = this.#config;
    const { clusterId, epoch } = self.identity;
    const ask = askMemberBy(askBy(quietly(this.#access)));
    return new RivalWatch({
      clock: this.#access.runtime.clock,
      log: this.#log,
      self: () =>
        self.listener?.replica.leader === undefined
          ? undefined
          : { name, peerUrls, clusterId, epoch, members: membersOf(self), runningVoters: runningVoters(self) },
      silentSeeds() {
        const connected = membersOf(self).filter(({ id }) => self.isConnected(id));
        return initialCluster.filter((seed) => seed.name !== name && !connected.some((one) => sharesUrl(one, seed)));
      },
      ask: async (peer) => reportIn(await ask(peer)),
    });
  }

  async conflict(): Promise<string | undefined> {
    return await this.#self.rivals?.conflict();
  }

  async notifyUnfit(memberId: bigint, unfitness: Unfitness): Promise<void> {
    const member = membersOf(this.#self).find(({ id }) => id === memberId);
    const notice = { peerClusterId: peerClusterId(this.#self.identity), memberId, unfitness };
    if (member !== undefined) await notifyUnfit(member, notice, quietly(this.#access));
  }

  membersChanged(): void {
    const { listener } = this.#self;
    if (listener === undefined) return;
    const known = [...this.#known.introduced, ...membersOf(this.#self)];
    this.#transport.setClusterVersion(listener.replica.clusterVersion);
    const peerUrls = new Map(known.map(({ id, peerUrls }) => [nodeIdOf(id), peerUrls]));
    const apply = (): void => {
      this.#peerUrls = peerUrls;
      this.#transport.setPeers(peerUrls);
    };
    this.#disconnecting?.cancel();
    if (this.#onlyRemovesConnectedPeer(peerUrls))
      this.#disconnecting = this.#access.runtime.clock.after(REMOVAL_GRACE_MS, apply);
    else apply();
  }

  #onlyRemovesConnectedPeer(next: PeerUrls): boolean {
    const removed = [...this.#peerUrls.keys()].filter((id) => !next.has(id));
    const isRestUnchanged = [...next].every(([id, urls]) => this.#peerUrls.get(id)?.join() === urls.join());
    return isRestUnchanged && removed.some((id) => this.#transport.activeSince(id) !== undefined);
  }

  send(messages: readonly PeerMessage[]): void {
    this.#transport.send(messages);
  }

  activeForMs(member: bigint): number | undefined {
    const since = this.#transport.activeSince(idText(member));
    return since === undefined ? undefined : this.#access.runtime.clock.now() - since;
  }

  askToTransfer({ leader, target }: { readonly leader: bigint; readonly target: bigint }): Promise<TransferOutcome> {
    const urls = membersOf(this.#self).find(({ id }) => id === leader)?.peerUrls ?? [];
    return requestTransfer(urls, target, this.#access);
  }

  async askForHashes(): Promise<ReadonlyMap<bigint, readonly StateHash[]>> {
    const answers = await this.#askMembers();
    return new Map(
      answers.flatMap(({ memberId, hashes }) =>
        memberId !== undefined && hashes !== undefined ? [[memberId, hashes] as const] : [],
      ),
    );
  }

  async askForForked(): Promise<readonly bigint[]> {
    return (await this.#askMembers()).flatMap(({ memberId, hasForked }) => (hasForked ? (memberId ?? []) : []));
  }

  /** The reports of the other members of this epoch that respond. */
  async #askMembers(): Promise<readonly RemoteMember[]> {
    const { identity, listener } = this.#self;
    const others = relocated(listener?.replica.members() ?? [], identity).filter(({ id }) => id !== identity.memberId);
    const answers = await askBy(this.#access)(others.flatMap(({ peerUrls }) => peerUrls));
    return answers.filter((answer) => isSameEpoch(answer, identity));
  }

  /** By member id in hexadecimal. */
  statistics(): ReadonlyMap<string, Readonly<PeerStatistics>> {
    return this.#transport.statistics();
  }

  close(): void {
    this.#announcing?.cancel();
    this.#disconnecting?.cancel();
    this.#self.rivals?.stop();
    this.#self.listener = undefined;
    this.#transport.close();
  }
}

function membersOf({ identity, listener }: Self): readonly Pick<ClusterMember, "id" | "peerUrls">[] {
  return relocated(locatedMembers(listener?.replica.members() ?? [], identity), identity);
}

/** After all voters have moved, the log has their old URLs until they have elected a leader at the new ones. */
function relocated<Member extends Pick<ClusterMember, "id" | "peerUrls">>(
  members: readonly Member[],
  { relocation = [], isRelocating }: MemberIdentity,
): readonly Member[] {
  if (isRelocating !== true) return members;
  return members.map((member) => ({
    ...member,
    peerUrls: relocation.find(({ id }) => id === member.id)?.to ?? member.peerUrls,
  }));
}

/** The transport logs why a peer can't be reached, so regular requests don't. */
function quietly({ sockets, secret, runtime }: Access): PeerAccess {
  return { sockets, secret, runtime };
}

function autoHandlers(self: Self, access: Access): GuardOptions["auto"] {
  return {
    async admit(request) {
      const refusal = self.listener && addressRefusal(request, await callBack(request, access));
      return refusal ?? (await self.listener?.admit(request)) ?? { type: "refused", reason: "it is starting" };
    },
    announced(announcement) {
      self.newcomer?.announced(announcement);
      if (announcement.peerClusterId !== peerClusterId(self.identity)) self.rivals?.announced(announcement);
    },
    unfit(notice) {
      const { identity, listener } = self;
      if (notice.memberId === identity.memberId && notice.peerClusterId === peerClusterId(identity))
        listener?.unfit(notice.unfitness);
    },
    process() {
      const { processId, identity } = self;
      return { processId, peerClusterId: peerClusterId(identity), memberId: identity.memberId };
    },
  };
}

/** The member's report about itself; undefined: it is still starting. */
function reportOf(self: Self): RemoteMember | undefined {
  const { identity, listener, newcomer, isAuto } = self;
  const { clusterId, epoch, memberId, backup } = identity;
  if (identity.forked) return { clusterId, epoch, memberId, isBlank: false, members: [], hasForked: true };
  if (listener !== undefined) {
    const { replica } = listener;
    const members = relocated(replica.members(), identity);
    const corrupt = replica.alarms().flatMap((alarm) => (alarm.type === "corrupt" ? alarm.memberId : []));
    return {
      clusterId,
      memberId,
      ...originOf(identity),
      isBlank: replica.term <= (backup === undefined ? 0 : RESTORED.term),
      members,
      hashes: replica.stateHashes(),
      isLeader: replica.role === "leader",
      voters: replica.voters(),
      servesJoin: isAuto,
      // A member that is still replaying the log from before its joining has the members of that time.
      hasLeader: reachesLeader(self) && members.some(({ id }) => id === memberId),
      runningVoters: runningVoters(self),
      appliedIndex: replica.appliedIndex,
      tokens: tokensOf(self),
      ...(corrupt.length > 0 && { corrupt }),
    };
  }
  const { report: empty, moved } = newcomer ?? {};
  if (moved !== undefined)
    return { clusterId: moved.clusterId, epoch: moved.epoch, isBlank: false, members: [], moved };
  if (empty !== undefined) return { clusterId, memberId: empty.id, isBlank: true, members: [], seen: empty.seen };
  const members = identity.firstMembers.map((member) => ({ ...member, isLearner: false }));
  return self.isBlank ? { clusterId, memberId, backup, isBlank: true, members } : undefined;
}

/** A learner never forgets its leader, so the connection decides. */
function reachesLeader({ listener, isConnected }: Self): boolean {
  const leader = listener?.replica.leader;
  return leader !== undefined && isConnected(memberIdOf(leader));
}

function runningVoters({ listener, isConnected }: Self): number {
  return listener?.replica.voters().filter(isConnected).length ?? 0;
}

/** Undefined after a restore by an earlier release, which didn't record its token. */
function tokensOf({ identity: { backup, restoreToken }, token }: Self): readonly string[] | undefined {
  if (restoreToken !== undefined) return [token, restoreToken];
  return backup === undefined ? [token] : undefined;
}
