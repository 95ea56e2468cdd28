// Decides which automatic repair the leader makes next, given the state of its members. Repairs run one at a time.
//
// A member whose data is rolled back or corrupt is called "unfit", and is replaced as if it had lost its disk. The
// leader only notifies it. The member then stops voting, asks to join under a new id (admission.ts), and quarantines
// its files once it has been admitted.
//
// A member whose committed log has diverged from the leader's ("forked") is never replaced. Suppose that members 1 and
// 2 are restored from older snapshots than 3, and elect a leader. The data of 3 differs, but it is the only copy of the
// last writes. So 3 stops serving, and the leader only clears the CORRUPT alarm that the difference has raised.
import type { Alarm, MemberId } from "../../base/index.ts";
import { majorityOf } from "./reports.ts";

/** Why a member must be replaced: it lacks entries that it had acknowledged, or a CORRUPT alarm names it. */
export type Unfitness = "rolled-back" | "corrupt";

/** The leader's view of its cluster. */
export interface ClusterHealth {
  readonly leader: MemberId;
  readonly members: readonly MemberId[];
  readonly voters: readonly MemberId[];
  /** Members that are catching up, and get their vote afterwards. */
  readonly joining: readonly MemberId[];
  /** The members that the leader is connected to, including the leader. */
  readonly connected: readonly MemberId[];
  /** Members that lack entries that they had acknowledged. */
  readonly rolledBack: readonly MemberId[];
  /** Members whose committed log contradicts the leader's. */
  readonly forked: readonly MemberId[];
  readonly alarms: readonly Alarm[];
  /** The members whose data was just found equal to the leader's. The leader is among them. */
  readonly agreeing: readonly MemberId[];
}

export interface RepairPolicy {
  /** The leader runs with --initial-cluster-state=auto. */
  readonly isAuto: boolean;
  /** The intended number of voters (--cluster-size). If it is undefined, dead members are never removed. */
  readonly clusterSize: number | undefined;
  /** The members that have been silent for longer than a restart takes. */
  readonly dead: readonly MemberId[];
}

export type Repair =
  | { readonly type: "notify"; readonly id: MemberId; readonly unfitness: Unfitness }
  /** Transfers leadership, because a corrupt leader can't replace itself, and would send its store to new members. */
  | { readonly type: "hand-over"; readonly to: MemberId }
  | { readonly type: "disarm"; readonly alarm: Alarm }
  | { readonly type: "remove"; readonly id: MemberId };

/** The member id in a CORRUPT alarm when the members' data differs, but it is unclear which member is wrong. */
export const UNKNOWN_MEMBER = 0n;

/** Returns the most urgent repair, or undefined if none is needed or possible now. */
export function nextRepair(health: ClusterHealth, policy: RepairPolicy): Repair | undefined {
  const forkRepair = clearForkAlarm(health);
  if (forkRepair !== undefined) return forkRepair;
  if (policy.isAuto) {
    // Replace members first, and clear their alarms afterwards.
    const repair = replaceUnfitMember(health) ?? clearStaleAlarm(health);
    if (repair !== undefined) return repair;
  }
  return removeDeadVoter(health, policy);
}

/** Returns a repair that removes a dead voter, provided that --cluster-size other voters are working. */
function removeDeadVoter(health: ClusterHealth, { clusterSize, dead }: RepairPolicy): Repair | undefined {
  if (clusterSize === undefined) return undefined;
  // A forked voter doesn't count as working, and only an operator may remove it.
  const voters = health.voters.filter((voter) => !health.forked.includes(voter));
  const id = dead.find((voter) => voters.includes(voter) && !health.connected.includes(voter));
  if (id === undefined) return undefined;
  const working = voters.filter((voter) => health.connected.includes(voter) && !health.rolledBack.includes(voter));
  return working.length >= clusterSize ? { type: "remove", id } : undefined;
}

/**
 * Whether at least --cluster-size healthy members are voters, or are about to be promoted. A member that is only
 * restarting still counts, because a rolling update would otherwise let an extra voter in.
 */
export function isAtSize(health: ClusterHealth, { clusterSize, dead }: Omit<RepairPolicy, "isAuto">): boolean {
  const lost = [...dead, ...unhealthyMembers(health)];
  const healthy = [...health.voters, ...health.joining].filter((id) => !lost.includes(id));
  return clusterSize !== undefined && healthy.length >= clusterSize;
}

/**
 * Returns why it isn't safe to replace member `id` now, or undefined if it is. In the text, "its" refers to the leader.
 */
export function replacementObstacle(id: MemberId, health: ClusterHealth): string | undefined {
  const { voters, joining, connected, agreeing } = health;
  const other = joining.find((member) => member !== id && connected.includes(member));
  if (other !== undefined) return `member ${other.toString(16)} is still catching up`;
  const healthy = healthyVoters(health).filter((voter) => voter !== id);
  if (!healthy.includes(health.leader)) return "its own data may be corrupt";
  if (healthy.length < majorityOf(voters))
    return "the other healthy members do not form a quorum; start those that are down";
  const doesMajorityAgree = healthy.filter((voter) => agreeing.includes(voter)).length >= majorityOf(voters);
  return doesMajorityAgree ? undefined : "no majority of the members is confirmed to have the same data as the leader";
}

/** Returns the next step towards replacing a rolled-back or corrupt member, if there is one. */
function replaceUnfitMember(health: ClusterHealth): Repair | undefined {
  const { leader, connected, rolledBack } = health;
  // A rolled-back member must stop voting even if it can't be replaced yet, because it could help to elect a leader
  // that lacks committed entries.
  const lost = rolledBack.find((id) => connected.includes(id));
  if (lost !== undefined) return { type: "notify", id: lost, unfitness: "rolled-back" };
  const corrupt = namedByCorruptAlarms(health).filter((id) => health.members.includes(id) && connected.includes(id));
  if (corrupt.includes(leader)) {
    const [successor] = healthyVoters(health);
    return successor === undefined ? undefined : { type: "hand-over", to: successor };
  }
  // A member with a corrupt store still has an intact log, so it keeps voting until the others can do without it.
  const [id] = corrupt;
  if (id === undefined || replacementObstacle(id, health) !== undefined) return undefined;
  return { type: "notify", id, unfitness: "corrupt" };
}

/**
 * Returns a repair that clears a CORRUPT alarm whose member has been removed. If there is also an alarm for
 * UNKNOWN_MEMBER, that one is cleared first, and only once the remaining voters have equal data.
 */
function clearStaleAlarm(health: ClusterHealth): Repair | undefined {
  const { members } = health;
  const memberId = namedByCorruptAlarms(health).find((id) => !members.includes(id));
  if (memberId === undefined) return undefined;
  const unknown = unknownMemberAlarm(health);
  if (unknown === undefined) return { type: "disarm", alarm: { memberId, type: "corrupt" } };
  return doVotersAgree(health) ? { type: "disarm", alarm: unknown } : undefined;
}

/**
 * Returns a repair that clears a CORRUPT alarm that a forked member explains. An alarm for UNKNOWN_MEMBER is cleared
 * only if all other voters have equal data.
 */
function clearForkAlarm(health: ClusterHealth): Repair | undefined {
  const memberId = namedByCorruptAlarms(health).find((id) => health.forked.includes(id));
  if (memberId !== undefined) return { type: "disarm", alarm: { memberId, type: "corrupt" } };
  if (health.forked.length === 0 || !doVotersAgree(health)) return undefined;
  const unknown = unknownMemberAlarm(health);
  return unknown === undefined ? undefined : { type: "disarm", alarm: unknown };
}

function unknownMemberAlarm({ alarms }: ClusterHealth): Alarm | undefined {
  return alarms.find(({ type, memberId }) => type === "corrupt" && memberId === UNKNOWN_MEMBER);
}

function doVotersAgree({ voters, forked, agreeing }: ClusterHealth): boolean {
  return voters.every((id) => agreeing.includes(id) || forked.includes(id));
}

function healthyVoters(health: ClusterHealth): readonly MemberId[] {
  const unhealthy = unhealthyMembers(health);
  return health.voters.filter((id) => health.connected.includes(id) && !unhealthy.includes(id));
}

function unhealthyMembers(health: ClusterHealth): readonly MemberId[] {
  return [...health.rolledBack, ...health.forked, ...namedByCorruptAlarms(health)];
}

function namedByCorruptAlarms({ alarms }: ClusterHealth): readonly MemberId[] {
  return alarms
    .filter(({ type, memberId }) => type === "corrupt" && memberId !== UNKNOWN_MEMBER)
    .map(({ memberId }) => memberId);
}
