// The leader's repairs of its cluster, as a function of its members' states. One is made at a time.
//
// A member whose data can't be trusted is replaced like a lost disk. The leader only notifies it. The member then stops
// voting, and asks to join under a new id (admission.ts); it moves its files aside once it has been admitted.
//
// A member whose log has forked is never replaced. Members 1 and 2 are restored from older snapshots than 3, and elect
// a leader. The data of 3 differs, but it is the only copy of the last writes. So 3 stops by itself, and the leader only
// ends an alarm that the difference has raised.
import type { Alarm, MemberId } from "../../base/index.ts";
import { majorityOf } from "./reports.ts";

/** "rolled-back": it lacks entries that it had acknowledged. "corrupt": the CORRUPT alarm names it. */
export type Unfitness = "rolled-back" | "corrupt";

/** The leader's view of its cluster. */
export interface ClusterHealth {
  readonly leader: MemberId;
  readonly members: readonly MemberId[];
  readonly voters: readonly MemberId[];
  /** Members that are catching up, and get their vote afterwards. */
  readonly joining: readonly MemberId[];
  /** The leader is among them. */
  readonly connected: readonly MemberId[];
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
  /** --cluster-size. */
  readonly clusterSize: number | undefined;
  /** The members that have been silent for longer than a restart takes. */
  readonly dead: readonly MemberId[];
}

export type Repair =
  | { readonly type: "notify"; readonly id: MemberId; readonly unfitness: Unfitness }
  /** The leader itself is corrupt. It would send its store to newcomers, and can't replace itself. */
  | { readonly type: "hand-over"; readonly to: MemberId }
  | { readonly type: "disarm"; readonly alarm: Alarm }
  | { readonly type: "remove"; readonly id: MemberId };

/** In a CORRUPT alarm: some member's data differs, but it is unclear which. */
export const UNKNOWN_MEMBER = 0n;

export function nextRepair(health: ClusterHealth, { isAuto, clusterSize, dead }: RepairPolicy): Repair | undefined {
  const repair = alarmOfFork(health) ?? (isAuto ? (unfitMember(health) ?? outlivedAlarm(health)) : undefined);
  if (repair !== undefined || clusterSize === undefined) return repair;
  const voters = health.voters.filter((voter) => !health.forked.includes(voter));
  const id = dead.find((voter) => voters.includes(voter) && !health.connected.includes(voter));
  const voting = voters.filter((voter) => health.connected.includes(voter) && !health.rolledBack.includes(voter));
  return id !== undefined && voting.length >= clusterSize ? { type: "remove", id } : undefined;
}

/**
 * Whether --cluster-size sound members vote, or are about to. One that is only restarting still counts: otherwise a
 * rolling update would let a further voter in.
 */
export function isAtSize(health: ClusterHealth, { clusterSize, dead }: Omit<RepairPolicy, "isAuto">): boolean {
  const lost = [...dead, ...unsoundMembers(health)];
  const sound = [...health.voters, ...health.joining].filter((id) => !lost.includes(id));
  return clusterSize !== undefined && sound.length >= clusterSize;
}

/** Why member `id` can't give up its data now, in words. */
export function replacementObstacle(id: MemberId, health: ClusterHealth): string | undefined {
  const { voters, joining, connected, agreeing } = health;
  const other = joining.find((member) => member !== id && connected.includes(member));
  if (other !== undefined) return `member ${other.toString(16)} is still catching up`;
  const sound = soundVoters(health).filter((voter) => voter !== id);
  if (!sound.includes(health.leader)) return "its own data is in doubt";
  if (sound.length < majorityOf(voters)) return "the other sound members are no majority; start those that are down";
  const areEqual = sound.filter((voter) => agreeing.includes(voter)).length >= majorityOf(voters);
  return areEqual ? undefined : "no majority of the members is known to have equal data";
}

function unfitMember(health: ClusterHealth): Repair | undefined {
  const { leader, connected, rolledBack } = health;
  // Whether or not it can be replaced now, it must not vote: it may help to elect a leader that lacks committed entries.
  const lost = rolledBack.find((id) => connected.includes(id));
  if (lost !== undefined) return { type: "notify", id: lost, unfitness: "rolled-back" };
  const corrupt = namedByAlarms(health).filter((id) => health.members.includes(id) && connected.includes(id));
  const [to] = soundVoters(health);
  if (corrupt.includes(leader)) return to === undefined ? undefined : { type: "hand-over", to };
  // Its log is sound, so it keeps voting until the others can do without it.
  const [id] = corrupt;
  if (id === undefined || replacementObstacle(id, health) !== undefined) return undefined;
  return { type: "notify", id, unfitness: "corrupt" };
}

/** An alarm ends when its member has left. One that names no member ends with it, if the remaining voters agree. */
function outlivedAlarm(health: ClusterHealth): Repair | undefined {
  const { members } = health;
  const memberId = namedByAlarms(health).find((id) => !members.includes(id));
  if (memberId === undefined) return undefined;
  const unknown = unknownAlarm(health);
  if (unknown === undefined) return { type: "disarm", alarm: { memberId, type: "corrupt" } };
  return doVotersAgree(health) ? { type: "disarm", alarm: unknown } : undefined;
}

/** A fork explains different data. An alarm that names no member ends only if all other voters agree. */
function alarmOfFork(health: ClusterHealth): Repair | undefined {
  const memberId = namedByAlarms(health).find((id) => health.forked.includes(id));
  if (memberId !== undefined) return { type: "disarm", alarm: { memberId, type: "corrupt" } };
  const unknown = health.forked.length > 0 && doVotersAgree(health) ? unknownAlarm(health) : undefined;
  return unknown && { type: "disarm", alarm: unknown };
}

function unknownAlarm({ alarms }: ClusterHealth): Alarm | undefined {
  return alarms.find(({ type, memberId }) => type === "corrupt" && memberId === UNKNOWN_MEMBER);
}

function doVotersAgree({ voters, forked, agreeing }: ClusterHealth): boolean {
  return voters.every((id) => agreeing.includes(id) || forked.includes(id));
}

function soundVoters(health: ClusterHealth): readonly MemberId[] {
  const unfit = unsoundMembers(health);
  return health.voters.filter((id) => health.connected.includes(id) && !unfit.includes(id));
}

function unsoundMembers(health: ClusterHealth): readonly MemberId[] {
  return [...health.rolledBack, ...health.forked, ...namedByAlarms(health)];
}

function namedByAlarms({ alarms }: ClusterHealth): readonly MemberId[] {
  return alarms.flatMap(({ type, memberId }) => (type === "corrupt" && memberId !== UNKNOWN_MEMBER ? memberId : []));
}
