// The corruption check. As in etcd, it compares the members' state hashes, and raises a CORRUPT alarm for each member
// that differs from the majority.
import { type Clock, messageOf } from "../../../base/index.ts";
import { UNKNOWN_MEMBER } from "../../join/index.ts";
import { memberIdOf, type ReplicaView, type StateHash } from "../../replica/index.ts";
import { idText } from "../ids.ts";
import { NO_LEADER } from "../leader-tracker.ts";
import type { EventLog, MemberPeers } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

/** The retry interval of the startup check, while there is no leader or a peer's hashes are not yet comparable. */
const RETRY_MS = 1000;

/** The recent state hashes of each member, by member id. */
type Hashes = ReadonlyMap<bigint, readonly StateHash[]>;

/**
 * Returns the members whose hashes differ from those of a majority, in a cluster of size `memberCount`. If hashes
 * differ but no majority agrees, the corrupt member cannot be identified, and the result is `[UNKNOWN_MEMBER]`.
 */
export function findCorrupt(hashes: Hashes, memberCount: number): readonly bigint[] {
  let isAnyDifferent = false;
  for (const reference of hashes.values()) {
    // `isEqual` is undefined for hashes that can't be compared, which count as neither different nor matching.
    const compared = [...hashes].map(([id, theirs]) => ({ id, isEqual: areEqual(reference, theirs) }));
    const different = compared.filter(({ isEqual }) => isEqual === false);
    const matching = compared.filter(({ isEqual }) => isEqual === true);
    if (matching.length * 2 > memberCount) return different.map(({ id }) => id);
    isAnyDifferent ||= different.length > 0;
  }
  return isAnyDifferent ? [UNKNOWN_MEMBER] : [];
}

/** Compares the hashes at the indexes that both lists have. Returns undefined if there are none. */
export function areEqual(some: readonly StateHash[], others: readonly StateHash[]): boolean | undefined {
  const expected = new Map(some.map(({ index, hash }) => [index, hash]));
  const common = others.filter(({ index }) => expected.has(index));
  return common.length === 0 ? undefined : common.every(({ index, hash }) => expected.get(index) === hash);
}

/**
 * Returns the followers in which this leader has detected `fault`. With "lost-log", a follower has lost entries that it
 * had acknowledged. With "other-log", its committed log has diverged from the leader's.
 */
export function membersWithFault(
  replica: Pick<ReplicaView, "raftStatus">,
  fault: "lost-log" | "other-log",
): readonly bigint[] {
  const faulty: bigint[] = [];
  for (const [node, progress] of replica.raftStatus().progress) {
    if (progress.fault === fault) faulty.push(memberIdOf(node));
  }
  return faulty;
}

interface HashCheckOptions {
  /** The interval between the leader's checks. If 0, only the startup check runs. */
  readonly everyMs: number;
  readonly peers: Pick<MemberPeers, "askForHashes">;
  readonly clock: Clock;
  readonly log: EventLog;
  readonly signal: AbortSignal;
}

/**
 * Compares the hashes once at startup, and then periodically while this member is the leader, until `signal` aborts.
 */
export async function checkHashes(
  member: ReplicatedMember,
  { everyMs, peers, clock, log, signal }: HashCheckOptions,
): Promise<void> {
  let isStarting = true;
  while (!signal.aborted && (isStarting || everyMs > 0)) {
    const { leader } = member;
    if (leader !== NO_LEADER && (isStarting || leader === member.memberId)) {
      const others = new Map(await peers.askForHashes());
      if (signal.aborted) return; // the store may be closed by now
      // A member whose log has diverged (forked) has different data, but that is not corruption.
      for (const id of membersWithFault(member.replica, "other-log")) others.delete(id);
      if (member.replica.hasForked) return;
      const own = member.replica.stateHashes();
      const all = new Map(others).set(member.memberId, own);
      const corrupt = findCorrupt(all, member.cluster.members().length);
      for (const id of corrupt) await raiseAlarm(member, id, log);
      // The startup check repeats until every responding peer has a hash at an index that this member also has.
      if (isStarting) isStarting = [...others.values()].some((theirs) => areEqual(own, theirs) === undefined);
    }
    await sleep(clock, isStarting ? RETRY_MS : everyMs, signal);
  }
}

/** Raises a CORRUPT alarm for the member, unless one is active. alarm-log.ts then logs advice for the operator. */
async function raiseAlarm({ alarms }: ReplicatedMember, memberId: bigint, log: EventLog): Promise<void> {
  if (alarms.list().some((alarm) => alarm.memberId === memberId && alarm.type === "corrupt")) return;
  try {
    await alarms.activate({ memberId, type: "corrupt" }, "cluster");
  } catch (error) {
    const cause = messageOf(error);
    log.error({ member: idText(memberId), cause }, "found different data, but could not raise the CORRUPT alarm");
  }
}
