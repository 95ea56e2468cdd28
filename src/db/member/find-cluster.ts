// Cluster discovery for a member that starts with --initial-cluster-state=auto and has no usable identity on disk. The
// member polls its peers in rounds. After each round, db/join decides whether to wait, bootstrap, join or resume.
import type { Clock, MemberAttributes, MemberId } from "../../base/index.ts";
import {
  type JoinOutcome,
  type JoinRefusal,
  type JoinRequest,
  type Newcomer,
  type Peer,
  type PeerReport,
  type Resumption,
  ROUND_INTERVAL_MS,
  type WaitCause,
} from "../join/index.ts";
import { sleep } from "./sleep.ts";

/**
 * The extra delay after a failed join attempt. Each rejected request costs the leader a round of heartbeats, and the
 * leader can remove this member's former id only after the old connections have timed out.
 */
const REFUSED_PAUSE_MS = 300;

/** The I/O that discovery needs. If any of these methods throws, `findCluster` rejects with that error. */
interface DiscoveryPorts {
  readonly clock: Clock;
  /** Requests a peer's state. Resolves with undefined on a timeout. */
  ask(peer: Peer): Promise<PeerReport | undefined>;
  /** Checks the local preconditions for joining, once a leader has been found. If false, the member keeps waiting. */
  mayJoin(): Promise<boolean>;
  /** Asks the leader to add this member. Resolves with undefined on a timeout. */
  requestJoin(leader: Peer, request: JoinRequest): Promise<JoinOutcome | undefined>;
  /** Called when a round ends with the decision to keep waiting. */
  waits(cause: WaitCause, peers: readonly Peer[]): void;
  /** Called when a join request has failed. `refusal` is undefined if the leader didn't respond. */
  refused(leader: Peer, refusal: JoinRefusal | undefined): void;
}

/** The cluster and the member id that discovery has found. They must be saved to disk before the member starts. */
export interface FoundPlace {
  /**
   * - "begin": this member bootstraps a new cluster, under the id that it chose.
   * - "late": another initial member has already bootstrapped the cluster, and included the id that this member chose.
   * - "admitted": the leader of an existing cluster has added this member, and assigned its id.
   */
  readonly how: "begin" | "late" | "admitted";
  readonly clusterId: bigint;
  /** Distinguishes histories that share a cluster id, as after --force-new-cluster. */
  readonly epoch?: bigint | undefined;
  readonly memberId: MemberId;
  /** The initial membership with which to bootstrap the log. Empty if and only if `foundMembers` is not. */
  readonly firstMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
  /** The members that a peer reported. Their addresses are used until the replicated log supplies the member list. */
  readonly foundMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
  /** This member's former id, if the successful join request asked to replace one. */
  readonly replaces?: MemberId | undefined;
  /** A warning for the operator from the leader that admitted this member. */
  readonly warning?: string | undefined;
}

/**
 * Polls the peers, without a time limit, until the member has a new identity or may resume with its old one. `chosenId`
 * is the random id that the member has chosen for the case that a new cluster is bootstrapped.
 */
export async function findCluster(
  newcomer: Newcomer,
  chosenId: MemberId,
  ports: DiscoveryPorts,
): Promise<FoundPlace | Resumption> {
  const { clock } = ports;
  for (;;) {
    const asked = newcomer.peers.map(async (peer) => [peer, await ports.ask(peer)] as const);
    const reports = new Map(await Promise.all(asked));
    const decision = newcomer.decide(reports, clock.now());
    switch (decision.type) {
      case "wait":
        ports.waits(decision.cause, decision.peers);
        break;
      case "resume":
        return decision;
      case "begin": {
        const { clusterId, epoch, firstMembers, isLate } = decision;
        return { how: isLate ? "late" : "begin", clusterId, epoch, memberId: chosenId, firstMembers, foundMembers: [] };
      }
      case "catch-up": {
        const { clusterId, epoch, members: foundMembers } = decision;
        return { how: "late", clusterId, epoch, memberId: chosenId, firstMembers: [], foundMembers };
      }
      case "join": {
        const { leader, request, mustLeave } = decision;
        if (!(await ports.mayJoin())) {
          // A CORRUPT alarm on the former id blocks all writes, so have that id removed even before rejoining.
          if (mustLeave) await ports.requestJoin(leader, { ...request, onlyLeaves: true });
          await sleep(clock, REFUSED_PAUSE_MS);
          break;
        }
        const { clusterId, epoch, replaces } = request;
        const outcome = await ports.requestJoin(leader, request);
        if (outcome?.type === "admitted") {
          const { id: memberId, members: foundMembers, warning } = outcome;
          return { how: "admitted", clusterId, epoch, memberId, firstMembers: [], foundMembers, replaces, warning };
        }
        ports.refused(leader, outcome);
        await sleep(clock, REFUSED_PAUSE_MS);
      }
    }
    await sleep(clock, ROUND_INTERVAL_MS);
  }
}
