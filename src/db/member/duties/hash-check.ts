// The corruption check, as in etcd: it compares the members' state hashes, and raises the alarm CORRUPT for those that
// differ.
import { type Clock, messageOf } from "../../../base/index.ts";
import { UNKNOWN_MEMBER } from "../../join/index.ts";
import { memberIdOf, type ReplicaView, type StateHash } from "../../replica/index.ts";
import { idText } from "../ids.ts";
import type { EventLog, MemberPeers } from "../ports.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

/** How long to retry while members have just started, or lag, and can't be compared. */
const RETRY_MS = 1000;

/** By member. */
type Hashes = ReadonlyMap<bigint, readonly StateHash[]>;

/** The members that differ from a majority of all `members`; UNKNOWN_MEMBER if they differ without a majority. */
export function findCorrupt(hashes: Hashes, members: number): readonly bigint[] {
  let isAnyDifferent = false;
  for (const reference of hashes.values()) {
    const compared = [...hashes].map(([id, noted]) => ({ id, isEqual: areEqual(reference, noted) }));
    const different = compared.filter(({ isEqual }) => isEqual === false);
    if (compared.filter(({ isEqual }) => isEqual === true).length * 2 > members) return different.map(({ id }) => id);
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

/** The followers whose answers have shown this leader that their disks don't fit its log. */
export function membersWithFault(
  replica: Pick<ReplicaView, "raftStatus">,
  fault: "lost-log" | "other-log",
): readonly bigint[] {
  return [...replica.raftStatus().progress].flatMap(([node, progress]) =>
    progress.fault === fault ? memberIdOf(node) : [],
  );
}

interface HashCheckOptions {
  /** The interval of the leader's checks; 0: only after the start. */
  readonly everyMs: number;
  readonly peers: Pick<MemberPeers, "askForHashes">;
  readonly clock: Clock;
  readonly log: EventLog;
  readonly signal: AbortSignal;
}

/** Compares once after the start, and then regularly while this member leads, until `signal` aborts. */
export async function checkHashes(
  member: ReplicatedMember,
  { everyMs, peers, clock, log, signal }: HashCheckOptions,
): Promise<void> {
  let isStarting = true;
  while (!signal.aborted && (isStarting || everyMs > 0)) {
    const { leader } = member;
    if (leader !== 0n && (isStarting || leader === member.memberId)) {
      const others = new Map(await peers.askForHashes());
      if (signal.aborted) return; // the store may be closed by now
      // The data of a member that has forked differs without being corrupt.
      for (const id of membersWithFault(member.replica, "other-log")) others.delete(id);
      if (member.replica.hasForked) return;
      const own = member.replica.stateHashes();
      const corrupt = findCorrupt(new Map(others).set(member.memberId, own), member.cluster.members().length);
      for (const id of corrupt) await raiseAlarm(member, id, log);
      isStarting &&= [...others.values()].some((noted) => areEqual(own, noted) === undefined);
    }
    await sleep(clock, isStarting ? RETRY_MS : everyMs, signal);
  }
}

/** alarm-log.ts logs the advice for the operator. */
async function raiseAlarm({ alarms }: ReplicatedMember, memberId: bigint, log: EventLog): Promise<void> {
  if (alarms.list().some((alarm) => alarm.memberId === memberId && alarm.type === "corrupt")) return;
  try {
    await alarms.activate({ memberId, type: "corrupt" }, "cluster");
  } catch (error) {
    const cause = messageOf(error);
    log.error({ member: idText(memberId), cause }, "found different data, but could not raise the CORRUPT alarm");
  }
}
