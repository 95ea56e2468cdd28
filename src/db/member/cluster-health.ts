// Collects the leader's view of the members, which is the input for the decisions in db/join/repair.ts.
import type { MemberId } from "../../base/index.ts";
import type { ClusterHealth } from "../join/index.ts";
import { areEqual, membersWithFault } from "./duties/hash-check.ts";
import type { MemberPeers, PeerLinks } from "./ports.ts";
import type { ReplicatedMember } from "./replicated-member.ts";

type Leader = Pick<ReplicatedMember, "memberId" | "replica">;

/** What the leader has learned by asking its peers. */
interface PeerFindings {
  /** The members whose state hashes match the leader's (see `agreeingMembers`). Default: only the leader. */
  readonly agreeing?: readonly MemberId[] | undefined;
  /** The members that report that their committed log has diverged (see MemberPeers.askForForked). */
  readonly forked?: readonly MemberId[] | undefined;
}

export function clusterHealth(
  { memberId, replica }: Leader,
  peers: Pick<PeerLinks, "activeForMs">,
  { agreeing = [memberId], forked = [] }: PeerFindings = {},
): ClusterHealth {
  const listed = replica.members();
  const members = listed.map(({ id }) => id);
  const voters = replica.voters();
  return {
    leader: memberId,
    members,
    voters,
    // Members that were added as voters, but get their vote only when they have caught up.
    joining: listed.filter(({ id, isLearner }) => !isLearner && !voters.includes(id)).map(({ id }) => id),
    connected: members.filter((id) => id === memberId || peers.activeForMs(id) !== undefined),
    rolledBack: membersWithFault(replica, "lost-log"),
    forked: [...new Set([...membersWithFault(replica, "other-log"), ...forked])],
    alarms: replica.alarms(),
    agreeing,
  };
}

/** Requests the peers' state hashes. Returns the ids of this member and of the peers whose hashes match its own. */
export async function agreeingMembers(
  { memberId, replica }: Leader,
  peers: Pick<MemberPeers, "askForHashes">,
  signal: AbortSignal,
): Promise<readonly MemberId[]> {
  // Hashes are comparable only at equal log indexes, and the log advances during the request. So take this member's
  // hashes both before and after the request.
  const before = replica.stateHashes();
  const others = await peers.askForHashes();
  if (signal.aborted) return [memberId]; // the store may be closed by now
  const own = [...before, ...replica.stateHashes()];
  // `areEqual` returns undefined for a peer that has no log index in common with us, which doesn't count as a match.
  const matching = [...others].filter(([, hashes]) => areEqual(own, hashes) === true);
  return [memberId, ...matching.map(([id]) => id)];
}
