// The leader's view of its members, as db/join/repair.ts takes it.
import type { MemberId } from "../../base/index.ts";
import type { ClusterHealth } from "../join/index.ts";
import { areEqual, membersWithFault } from "./duties/hash-check.ts";
import type { MemberPeers, PeerLinks } from "./ports.ts";
import type { ReplicatedMember } from "./replicated-member.ts";

type Leader = Pick<ReplicatedMember, "memberId" | "replica">;

/** What the leader has learned by asking its peers. */
interface Answers {
  /** The result of `agreeingMembers`; without it, no other member counts as equal. */
  readonly agreeing?: readonly MemberId[] | undefined;
  /** The result of `askForForked`. */
  readonly forked?: readonly MemberId[] | undefined;
}

export function clusterHealth(
  { memberId, replica }: Leader,
  peers: Pick<PeerLinks, "activeForMs">,
  { agreeing = [memberId], forked = [] }: Answers = {},
): ClusterHealth {
  const listed = replica.members();
  const members = listed.map(({ id }) => id);
  const voters = replica.voters();
  return {
    leader: memberId,
    members,
    voters,
    joining: listed.flatMap(({ id, isLearner }) => (isLearner || voters.includes(id) ? [] : id)),
    connected: members.filter((id) => id === memberId || peers.activeForMs(id) !== undefined),
    rolledBack: membersWithFault(replica, "lost-log"),
    forked: [...new Set([...membersWithFault(replica, "other-log"), ...forked])],
    alarms: replica.alarms(),
    agreeing,
  };
}

/** Asks the peers for their hashes. Returns this member, and those whose data is equal to its own. */
export async function agreeingMembers(
  { memberId, replica }: Leader,
  peers: Pick<MemberPeers, "askForHashes">,
  signal: AbortSignal,
): Promise<readonly MemberId[]> {
  // The peers answer at an index between these two moments.
  const before = replica.stateHashes();
  const others = await peers.askForHashes();
  if (signal.aborted) return [memberId]; // the store may be closed by now
  const own = [...before, ...replica.stateHashes()];
  return [memberId, ...[...others].flatMap(([id, hashes]) => (areEqual(own, hashes) === true ? id : []))];
}
