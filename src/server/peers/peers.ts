// The connections to the other members.
import { ListenError, type PeerStatistics, TcpTransport } from "../../db/adapters/index.ts";
import { type ClusterMember, memberIdOf, nodeIdOf, type PeerMessage, type StateHash } from "../../db/replica/index.ts";
import type { AskPeers, MemberIdentity, PeerAccess, RemoteMember } from "../bootstrap/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { isSecure } from "../config/values.ts";
import { idText } from "../ids.ts";
import type { Logger } from "../log/log.ts";
import type { Connections } from "../member/cluster-requests.ts";
import { removeStaleSocket } from "../ports/left-socket.ts";
import { RefusalLog } from "../tls/index.ts";
import { KnownMembers } from "./known-members.ts";
import { answerToPost, askToHandOver, type TransferOutcome } from "./leader-question.ts";
import { servePeerHttp } from "./peer-http.ts";

export interface PeerListener {
  /** See Replica.receive. */
  readonly received: (message: PeerMessage) => string | undefined;
  readonly roundTrip: (peer: string, seconds: number) => void;
  /** As this member has applied it. May be empty or outdated while it catches up. */
  readonly members: () => readonly ClusterMember[];
  /** See Replica.clusterVersion. */
  readonly clusterVersion: () => number;
  /** See Replica.peerConnected. */
  readonly connected: (peer: bigint, version: number) => void;
  /** See Replica.peerDied. */
  readonly died: (peer: bigint) => void;
  /** See Replica.wasRemoved. */
  readonly wasRemoved: (id: bigint) => boolean;
  /** A peer says that this member was removed. */
  readonly removed: () => void;
  /** This member has promised nothing yet: no vote, no entry of the log. */
  readonly isBlank: () => boolean;
  /** See GuardOptions.shown. */
  readonly shown: (url: URL) => Promise<string> | string | undefined;
  /** See Replica.transferLeadership; undefined: this member has stopped. */
  readonly handOver: (target: bigint) => TransferOutcome | undefined;
  /** See Replica.stateHashes. */
  readonly stateHashes: () => readonly StateHash[];
}

/** What changes while the member starts. */
interface Box {
  identity: MemberIdentity;
  listener: PeerListener | undefined;
  /** The versions of peers that have connected; some do before `connect` is called. */
  readonly versions: Map<string, number>;
}

export interface PeersOptions {
  readonly identity: MemberIdentity;
  /** The data directory was empty, and the flags describe a new cluster. */
  readonly isFirstStart: boolean;
  readonly access: PeerAccess;
  readonly ask: AskPeers;
  readonly log: Logger;
}

/** Sends and receives messages. */
export class Peers implements Connections {
  readonly #transport: TcpTransport;
  readonly #box: Box;
  readonly #known: KnownMembers;
  readonly #access: PeerAccess;

  private constructor(
    transport: TcpTransport,
    { box, known, access }: { readonly box: Box; readonly known: KnownMembers; readonly access: PeerAccess },
  ) {
    this.#transport = transport;
    this.#box = box;
    this.#known = known;
    this.#access = access;
  }

  /** Opens the peer ports. Throws ServerConfigError if one can't be opened. Other members must wait until `connect` is called. */
  static async listen(
    config: ServerConfig,
    { identity, isFirstStart, access, ask, log }: PeersOptions,
  ): Promise<Peers> {
    const box: Box = { identity, listener: undefined, versions: new Map() };
    const known = new KnownMembers({
      clusterId: () => box.identity.clusterId,
      memberId: identity.memberId,
      members: () => membersOf(box),
      wasRemoved: (id) => box.listener?.wasRemoved(id) === true,
      ask,
      onChange: () => peers?.membersChanged(),
    });
    const refusals = new RefusalLog((address, reason) =>
      log.warn({ address, reason }, "refused to tell a caller the members of the cluster"),
    );
    let peers: Peers | undefined;
    for (const { socketFile } of config.listenPeerUrls)
      if (socketFile !== undefined) await removeStaleSocket(socketFile);
    try {
      const transport = await TcpTransport.listen({
        get clusterId() {
          return box.identity.clusterId;
        },
        memberId: nodeIdOf(identity.memberId),
        listen: config.listenPeerUrls.map((endpoint) => ({
          host: endpoint.host === "localhost" ? "127.0.0.1" : endpoint.host,
          port: endpoint.port,
          isSecure: isSecure(endpoint),
          socketFile: endpoint.socketFile,
        })),
        ...access,
        onMessage: (message) => box.listener?.received(message),
        isStarting: () => box.listener === undefined,
        refuses: (from) => known.refusalOf(from),
        onRemoved: () => box.listener?.removed(),
        onVersion: (peer, version) => {
          box.versions.set(peer, version);
          box.listener?.connected(memberIdOf(peer), version);
        },
        onDied: (peer) => box.listener?.died(memberIdOf(peer)),
        onRoundTrip: (peer, seconds) => box.listener?.roundTrip(peer, seconds),
        onHttp: servePeerHttp(() => selfOf(box, isFirstStart), {
          secret: access.secret,
          refused: (address, reason) => refusals.refused(address, reason),
          shown: (url) => box.listener?.shown(url),
          posted: (url) => answerToPost(url, (target) => box.listener?.handOver(target)),
        }),
        log: (level, text) => log[level](text),
      });
      peers = new Peers(transport, { box, known, access });
      return peers;
    } catch (error) {
      if (!(error instanceof ListenError)) throw error;
      throw new ServerConfigError(`--listen-peer-urls: ${error.message}`);
    }
  }

  get ports(): readonly number[] {
    return this.#transport.addresses.map(({ port }) => port);
  }

  /** Passes messages to `listener`, as the member `identity`: awaitBeginning may have changed it. */
  connect(identity: MemberIdentity, listener: PeerListener): void {
    this.#box.identity = identity;
    this.#box.listener = listener;
    for (const [peer, version] of this.#box.versions) listener.connected(memberIdOf(peer), version);
    this.membersChanged();
  }

  /** The members have changed, or the cluster version. */
  membersChanged(): void {
    const { listener } = this.#box;
    if (listener === undefined) return;
    const known = [...this.#known.introduced, ...membersOf(this.#box)];
    this.#transport.setClusterVersion(listener.clusterVersion());
    this.#transport.setPeers(new Map(known.map(({ id, peerUrls }) => [nodeIdOf(id), peerUrls])));
  }

  send(messages: readonly PeerMessage[]): void {
    this.#transport.send(messages);
  }

  activeSince(member: bigint): number | undefined {
    return this.#transport.activeSince(idText(member));
  }

  /** Asks another member, which leads, to hand leadership over. */
  handOver({ leader, target }: { readonly leader: bigint; readonly target: bigint }): Promise<TransferOutcome> {
    const urls = membersOf(this.#box).find(({ id }) => id === leader)?.peerUrls ?? [];
    return askToHandOver(urls, target, this.#access);
  }

  /** By member id in hexadecimal. */
  statistics(): ReadonlyMap<string, Readonly<PeerStatistics>> {
    return this.#transport.statistics();
  }

  close(): void {
    this.#box.listener = undefined;
    this.#transport.close();
  }
}

/** Includes the members found when this one joined, until its log has its own address: a restored store has ids, but no URLs yet. */
function membersOf({ identity, listener }: Box): readonly Pick<ClusterMember, "id" | "peerUrls">[] {
  const members = listener?.members() ?? [];
  const located = members.filter(({ peerUrls }) => peerUrls.length > 0);
  const isUpToDate = located.some(({ id }) => id === identity.memberId);
  return isUpToDate ? members : [...members, ...identity.foundMembers, ...located];
}

/** What the member reports about itself; undefined: it is still starting. */
function selfOf({ identity, listener }: Box, isFirstStart: boolean): RemoteMember | undefined {
  const { clusterId, memberId, backup } = identity;
  if (listener !== undefined) {
    const isBlank = listener.isBlank();
    return { clusterId, memberId, backup, isBlank, members: listener.members(), hashes: listener.stateHashes() };
  }
  const members = identity.firstMembers.map((member) => ({ ...member, isLearner: false }));
  return isFirstStart ? { clusterId, memberId, backup, isBlank: true, members } : undefined;
}
