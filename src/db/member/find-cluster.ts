// The rounds of a member with --initial-cluster-state=auto and no usable identity. db/join decides after each.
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
 * A refused request costs the leader a round of heartbeats, and a removal needs the former member's connections to time
 * out.
 */
const REFUSED_PAUSE_MS = 300;

/** Both requests resolve with undefined if the peer doesn't answer in time. An error of any port ends the search. */
interface SearchPorts {
  readonly clock: Clock;
  ask(peer: Peer): Promise<PeerReport | undefined>;
  /** A leader could admit the member. False: it must wait all the same. */
  mayJoin(): Promise<boolean>;
  requestJoin(leader: Peer, request: JoinRequest): Promise<JoinOutcome | undefined>;
  /** A round has decided nothing. */
  waits(cause: WaitCause, peers: readonly Peer[]): void;
  /** `refusal` is undefined if the leader didn't answer. */
  refused(leader: Peer, refusal: JoinRefusal | undefined): void;
}

/** A member's place in a cluster. It must be on disk before the member starts. */
export interface FoundPlace {
  /**
   * "begin": the cluster is new. "late": another seed has begun it with the drawn id. "admitted": the id is from the
   * leader.
   */
  readonly how: "begin" | "late" | "admitted";
  readonly clusterId: bigint;
  readonly epoch?: bigint | undefined;
  readonly memberId: MemberId;
  /** Exactly one of these is empty. `foundMembers` serve until the log has the members' addresses. */
  readonly firstMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
  readonly foundMembers: readonly Pick<MemberAttributes, "id" | "peerUrls">[];
  /** The former id that the last request named. */
  readonly replaces?: MemberId | undefined;
  /** From the leader that admitted it. */
  readonly warning?: string | undefined;
}

/**
 * Asks the peers until the member has a place or may resume its old one, however long that takes. `drawnId` is the
 * newcomer's own.
 */
export async function findCluster(
  newcomer: Newcomer,
  drawnId: MemberId,
  ports: SearchPorts,
): Promise<FoundPlace | Resumption> {
  const { clock } = ports;
  for (; ; await sleep(clock, ROUND_INTERVAL_MS)) {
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
        return { how: isLate ? "late" : "begin", clusterId, epoch, memberId: drawnId, firstMembers, foundMembers: [] };
      }
      case "catch-up": {
        const { clusterId, epoch, members: foundMembers } = decision;
        return { how: "late", clusterId, epoch, memberId: drawnId, firstMembers: [], foundMembers };
      }
      case "join": {
        const { leader, request, mustLeave } = decision;
        if (!(await ports.mayJoin())) {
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
  }
}
