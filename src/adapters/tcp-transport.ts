// Sends messages between members over TCP: at most once, bounded, never blocking. See docs/peer-protocol.md.
import type net from "node:net";
import type { NodeId } from "../raft/index.ts";
import type { PeerMessage } from "../replica/index.ts";
import type { ClusterSecret } from "./peers/cluster-secret.ts";
import { CommitNews } from "./peers/commit-news.ts";
import { DeathWatch } from "./peers/death-watch.ts";
import { FrameBudget } from "./peers/frame-budget.ts";
import { BOTH_WAYS_VERSION, type Refusal, tooOld } from "./peers/hello.ts";
import { IncomingConnections, type PeerConnection } from "./peers/incoming-connections.ts";
import { decodeMessage } from "./peers/message-codec.ts";
import { OutgoingLane, PING_INTERVAL_MS, SILENT_PINGS_MAX } from "./peers/outgoing-lane.ts";
import { ReturnPath } from "./peers/return-path.ts";
import { type Address, addressOf, type PeerSockets, TCP_SOCKETS } from "./peers/sockets.ts";
import { type PeerStatistics, StatisticsByPeer } from "./peers/statistics.ts";

const URGENT_QUEUE_BYTES_MAX = 64 * 1024 * 1024;
const BULK_QUEUE_BYTES_MAX = 8 * 1024 * 1024;
/** Questions of a follower whose answers need the news of a commit. */
const WAITED_FOR: ReadonlySet<PeerMessage["type"]> = new Set(["ProposalsForwarded", "ReadIndexRequest"]);

export interface TransportOptions {
  /** May change while `isStarting`. */
  readonly clusterId: bigint;
  readonly memberId: NodeId;
  /** Addresses to listen on. Port 0 chooses a free one, see `addresses`. */
  readonly listen: readonly Address[];
  /**
   * Receives a message from a peer with the right cluster and member; its form has been checked. If no member would send it, returns what is wrong;
   * the connection is then closed.
   */
  readonly onMessage: (message: PeerMessage) => string | undefined;
  readonly log: (level: "info" | "warn", text: string) => void;
  /** This member isn't ready yet: no peer is accepted. */
  readonly isStarting?: () => boolean;
  /** Why a member is refused; undefined: it isn't. Called when it connects, and at every setPeers. */
  readonly refuses?: (from: NodeId) => Refusal | undefined;
  /** A peer says that this member was removed from the cluster. */
  readonly onRemoved?: () => void;
  /** A peer has connected, or answered. `version`: the newest that both support. Called before its first message. */
  readonly onVersion?: (peer: NodeId, version: number) => void;
  /** A peer's process has ended, as its kernel tells: all its connections have ended, and a new one is refused. */
  readonly onDied?: (peer: NodeId) => void;
  /** The time that a peer took to answer. */
  readonly onRoundTrip?: (peer: NodeId, seconds: number) => void;
  /** Receives connections that begin like HTTP, with their first bytes unread. Without it they are closed. */
  readonly onHttp?: (socket: net.Socket) => void;
  readonly sockets?: PeerSockets;
  /** The secret by which members recognize each other, as it is now. */
  readonly secret?: () => ClusterSecret | undefined;
  /** The interval of pings; after five without an answer, the connection is replaced. Default 1000. */
  readonly pingIntervalMs?: number;
}

interface Peer {
  readonly urgent: OutgoingLane;
  readonly bulk: OutgoingLane;
  readonly news: CommitNews;
}

export class TcpTransport {
  readonly #options: TransportOptions;
  readonly #servers: readonly net.Server[];
  readonly #statistics = new StatisticsByPeer();
  readonly #peers = new Map<NodeId, Peer>();
  readonly #budget = new FrameBudget((text) => this.#options.log("warn", text));
  readonly #incoming: IncomingConnections;
  /** Connections from peers, for answers to those that can't be called. */
  readonly #returnPaths = new Map<NodeId, ReturnPath>();
  readonly #deathWatches = new Map<NodeId, DeathWatch>();
  /** Members that don't support it are refused. */
  #clusterVersion = 1;

  private constructor(options: TransportOptions, servers: readonly net.Server[]) {
    this.#options = options;
    this.#servers = servers;
    this.#incoming = this.#createIncoming();
  }

  /** Rejects with ListenError. */
  static async listen(options: TransportOptions): Promise<TcpTransport> {
    const sockets = options.sockets ?? TCP_SOCKETS;
    const servers: net.Server[] = [];
    const transport = new TcpTransport(options, servers);
    try {
      for (const address of options.listen)
        servers.push(await sockets.listen(address, (socket) => transport.#incoming.accept(socket)));
    } catch (error) {
      transport.close();
      throw error;
    }
    return transport;
  }

  /** The addresses that it listens on, with the actual ports. */
  get addresses(): readonly Address[] {
    return this.#servers.flatMap((server) => {
      const address = server.address();
      return address === null || typeof address === "string" ? [] : [{ host: address.address, port: address.port }];
    });
  }

  /** Sets the peers, by member id, and their URLs. May be called at any time; this member itself is ignored. */
  setPeers(peers: ReadonlyMap<NodeId, readonly string[]>): void {
    for (const [id, peer] of this.#peers) {
      if (peers.has(id)) continue;
      peer.news.flush();
      peer.urgent.close();
      peer.bulk.close();
      this.#peers.delete(id);
    }
    for (const [id, urls] of peers) {
      if (id === this.#options.memberId) continue;
      const addresses = urls.flatMap((url) => addressOf(url) ?? []);
      if (addresses.length === 0)
        this.#options.log("warn", `none of the URLs of peer ${id} can be called: ${urls.join(", ") || "none"}`);
      const peer = this.#peers.get(id);
      peer?.urgent.setAddresses(addresses);
      peer?.bulk.setAddresses(addresses);
      if (peer === undefined) this.#peers.set(id, this.#begin(id, addresses));
    }
    this.#incoming.closeRefused();
  }

  /** Sets the cluster's version, and closes connections to members that don't support it. */
  setClusterVersion(version: number): void {
    if (version === this.#clusterVersion) return;
    this.#clusterVersion = version;
    this.#options.log("info", `cluster version ${version}: members that support an older version only are refused`);
    for (const { urgent, bulk } of this.#peers.values())
      for (const lane of [urgent, bulk]) lane.setClusterVersion(version);
    this.#incoming.closeRefused();
  }

  /** Sends each message to its peer; those to one peer in one write. Messages that can't be sent now are dropped. */
  send(messages: readonly PeerMessage[]): void {
    const now = performance.now();
    const lanes = new Set<OutgoingLane>();
    for (const message of messages) {
      const peer = this.#peers.get(message.to);
      if (peer === undefined) {
        this.#statistics.of(message.to).droppedMessages++;
        continue;
      }
      const lane = message.type === "StoreChunk" ? peer.bulk : peer.urgent;
      for (const due of lane === peer.urgent ? peer.news.pass(message, now) : [message]) lane.add(due);
      lanes.add(lane);
    }
    for (const lane of lanes) lane.flush();
  }

  /** Since when (performance.now()) the peer has responded without interruption; undefined: it doesn't respond. */
  activeSince(peer: NodeId): number | undefined {
    return this.#peers.get(peer)?.urgent.readySince;
  }

  statistics(): ReadonlyMap<NodeId, Readonly<PeerStatistics>> {
    return this.#statistics.all();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const { urgent, bulk, news } of this.#peers.values()) {
      news.flush();
      urgent.close();
      bulk.close();
    }
    this.#peers.clear();
    this.#incoming.close();
  }

  #begin(to: NodeId, addresses: readonly Address[]): Peer {
    const {
      clusterId,
      memberId: from,
      sockets = TCP_SOCKETS,
      secret = () => undefined,
      log,
      onRoundTrip,
      onVersion,
      onRemoved,
      pingIntervalMs = PING_INTERVAL_MS,
    } = this.#options;
    const common = {
      clusterId,
      from,
      to,
      sockets,
      secret,
      log,
      pingIntervalMs,
      statistics: this.#statistics.of(to),
      onRoundTrip: (seconds: number) => onRoundTrip?.(to, seconds),
      onVersion: (version: number) => onVersion?.(to, version),
      onRemoved: () => onRemoved?.(),
      onFrame: (body: Uint8Array) => this.#receive(to, body),
      budget: this.#budget,
    };
    const deathWatch = this.#deathWatchOf(to);
    const urgent = {
      ...common,
      lane: "urgent",
      queueBytesMax: URGENT_QUEUE_BYTES_MAX,
      onVersion: (version: number) => {
        deathWatch.reached();
        common.onVersion(version);
      },
      onEnded: () => deathWatch.ended(),
      onRefused: () => deathWatch.refused(),
    } as const;
    const bulk = { ...common, lane: "bulk", queueBytesMax: BULK_QUEUE_BYTES_MAX } as const;
    const peer = {
      urgent: new OutgoingLane(urgent, addresses, this.#clusterVersion),
      bulk: new OutgoingLane(bulk, addresses, this.#clusterVersion),
      news: new CommitNews((message) => {
        peer.urgent.add(message);
        peer.urgent.flush();
      }),
    };
    this.#setReturnPath(peer, this.#returnPaths.get(to));
    return peer;
  }

  #deathWatchOf(peer: NodeId): DeathWatch {
    const present = this.#deathWatches.get(peer) ?? new DeathWatch(() => this.#options.onDied?.(peer));
    this.#deathWatches.set(peer, present);
    return present;
  }

  /** Chunks of a store use the urgent connection, too, because the peer keeps it open. */
  #setReturnPath(peer: Peer | undefined, path: ReturnPath | undefined): void {
    peer?.urgent.setReturnPath(path);
    peer?.bulk.setReturnPath(path);
  }

  /** Returns what is wrong with a message. */
  #receive(from: NodeId, body: Uint8Array): string | undefined {
    const decoded = decodeMessage(body, { from, to: this.#options.memberId });
    if ("wrong" in decoded) return decoded.wrong;
    this.#statistics.of(from).receivedMessages++;
    if (WAITED_FOR.has(decoded.message.type)) this.#peers.get(from)?.news.asked(performance.now());
    return this.#options.onMessage(decoded.message);
  }

  #createIncoming(): IncomingConnections {
    const {
      memberId,
      log,
      onHttp,
      isStarting = () => false,
      refuses,
      secret = () => undefined,
      pingIntervalMs = PING_INTERVAL_MS,
    } = this.#options;
    const options = this.#options;
    const isReturnPath = ({ lane, version }: PeerConnection): boolean =>
      lane === "urgent" && version >= BOTH_WAYS_VERSION;
    return new IncomingConnections({
      get clusterId() {
        return options.clusterId;
      },
      memberId,
      secret,
      isStarting,
      log,
      refuses: (from, version) => refuses?.(from) ?? tooOld(version, this.#clusterVersion),
      onFrame: (from, body) => this.#receive(from, body),
      budget: this.#budget,
      onHttp,
      statistics: this.#statistics,
      onConnected: (connection) => {
        const { from, lane, socket, version } = connection;
        const peer = this.#peers.get(from);
        if (lane === "urgent") this.#deathWatchOf(from).connected();
        if (isReturnPath(connection)) {
          const path = new ReturnPath(socket, SILENT_PINGS_MAX * pingIntervalMs);
          this.#returnPaths.set(from, path);
          this.#setReturnPath(peer, path);
        }
        this.#options.onVersion?.(from, version);
        peer?.urgent.wake(); // it can probably be called now
      },
      onLost: (connection) => {
        if (connection.lane === "urgent") this.#deathWatchOf(connection.from).disconnected();
        if (!isReturnPath(connection)) return;
        this.#returnPaths.delete(connection.from);
        this.#setReturnPath(this.#peers.get(connection.from), undefined);
      },
    });
  }
}
