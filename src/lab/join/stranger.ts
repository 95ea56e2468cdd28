// A non-member process that connects to peer ports with the production code. It acts as a duplicate of a member, as the
// sender of a delayed duplicate request, or as an impostor.
import type { MemberId, Prng } from "../../base/index.ts";
import { ClusterSecret, TcpTransport } from "../../db/adapters/peers/index.ts";
import type { JoinRequest, Peer } from "../../db/join/index.ts";
import { nodeIdOf } from "../../db/replica/index.ts";
import { type PeerAccess, requestJoin } from "../../server/start/index.ts";
import {
  type Incarnation,
  PEER_SECRET,
  type PeerNetwork,
  peerUrlOf,
  runtimeOn,
  VirtualProcess,
  type VirtualSocket,
} from "../engine/index.ts";

export const STRANGER = "stranger";

/** `isRequired` is false so that the impostor continues the handshake although it cannot verify the peer's proof. */
export const WRONG_SECRET = new ClusterSecret(["the secret of some other cluster"], { isRequired: false });
const HANDSHAKE_MS = 200;

interface Impersonation {
  readonly clusterId: bigint;
  /** The member ID that the impostor claims. */
  readonly claimedId: MemberId;
  readonly target: Peer & { readonly id: MemberId };
}

export class Stranger {
  readonly incarnation: Incarnation;
  readonly #peers: PeerNetwork;

  constructor(peers: PeerNetwork) {
    this.incarnation = new VirtualProcess(peers.tcp.network.timeline, { name: STRANGER, kind: "member" }).incarnation;
    this.#peers = peers;
  }

  /** Sends a join request with the correct cluster secret, and ignores the response. */
  requestJoin(leader: Peer, request: JoinRequest): void {
    this.incarnation.nextTurn(() => void requestJoin(leader, request, this.#access(PEER_SECRET)));
  }

  /**
   * Asks to join without the secret. Also sends a message under a member's id, without the secret or from another
   * cluster.
   */
  impersonate({ clusterId, claimedId, target }: Impersonation, random: Prng): void {
    const access = this.#access(random.chance(0.5) ? WRONG_SECRET : undefined);
    const request = { name: STRANGER, peerUrls: [peerUrlOf(STRANGER)], replaces: undefined, isLearner: false };
    const credentials = random.pick([
      { ...access, clusterId },
      { ...this.#access(PEER_SECRET), clusterId: clusterId ^ 1n },
    ]);
    const [from, to] = [nodeIdOf(claimedId), nodeIdOf(target.id)];
    this.incarnation.nextTurn(async () => {
      void requestJoin(target, request, access);
      const ignore = (): undefined => undefined;
      const transport = await TcpTransport.listen({
        ...credentials,
        memberId: from,
        listen: [],
        onMessage: ignore,
        log: ignore,
      });
      transport.setPeers(new Map([[to, target.peerUrls]]));
      transport.send([{ type: "TimeoutNow", from, to, term: 0 }]);
      this.incarnation.after(this.#peers.lookupMsMax + HANDSHAKE_MS, () => transport.close());
    });
  }

  /** Sends the first writes of a member's connection again, as an eavesdropper could. */
  replay(lane: VirtualSocket): void {
    const { incarnation } = this;
    const recorded = this.#peers.lanes.get(lane)?.firstWrites ?? [];
    incarnation.nextTurn(() => {
      const socket = this.#peers.tcp.connect(incarnation, {
        host: lane.remoteAddress,
        port: lane.remotePort,
        labels: () => [{ message: "replayed bytes" }],
      });
      socket.on("error", () => undefined);
      socket.resume().end(Buffer.concat(recorded));
    });
  }

  #access(secret: ClusterSecret | undefined): PeerAccess {
    const { incarnation } = this;
    return { sockets: this.#peers.socketsOn(incarnation), runtime: runtimeOn(incarnation), secret: () => secret };
  }
}
