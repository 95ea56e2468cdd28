// Finds members whose data differs from the cluster's, as etcd's corruption checks do, and raises the alarm CORRUPT for them.
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../base/index.ts";
import type { StateHash } from "../../db/replica/index.ts";
import type { AskPeers } from "../bootstrap/index.ts";
import { idText } from "../ids.ts";
import type { Logger } from "../log/log.ts";
import type { ReplicatedMember } from "./replicated-member.ts";

/** How long to retry while members have just started, or lag, and can't be compared. */
const RETRY_MS = 1000;

/** By member. */
type Hashes = ReadonlyMap<bigint, readonly StateHash[]>;

/** In an alarm: some member's data differs, but it is unclear which. */
const UNKNOWN_MEMBER = 0n;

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

/** Undefined: they have no index in common. */
function areEqual(some: readonly StateHash[], others: readonly StateHash[]): boolean | undefined {
  const expected = new Map(some.map(({ index, hash }) => [index, hash]));
  const common = others.filter(({ index }) => expected.has(index));
  return common.length === 0 ? undefined : common.every(({ index, hash }) => expected.get(index) === hash);
}

export interface HashCheckOptions {
  /** The interval of the leader's checks; 0: only after the start. */
  readonly everyMs: number;
  readonly ask: AskPeers;
  readonly ownHashes: () => readonly StateHash[];
  readonly log: Logger;
}

/** Compares once after the start, and then regularly while this member leads, until `signal`. */
export async function checkHashes(
  member: ReplicatedMember,
  { everyMs, ask, ownHashes, log }: HashCheckOptions,
  signal: AbortSignal,
): Promise<void> {
  let isStarting = true;
  while (!signal.aborted && (isStarting || everyMs > 0)) {
    const { leader } = member;
    if (leader !== 0n && (isStarting || leader === member.memberId)) {
      const others = await hashesOfOthers(member, ask);
      const own = ownHashes();
      const corrupt = findCorrupt(new Map(others).set(member.memberId, own), member.cluster.members().length);
      for (const id of corrupt) await raiseAlarm(member, id, log);
      isStarting &&= [...others.values()].some((noted) => areEqual(own, noted) === undefined);
    }
    await sleep(isStarting ? RETRY_MS : everyMs, undefined, { signal, ref: false }).catch(() => undefined);
  }
}

/** Of the members that respond; those of version 1 have none. */
async function hashesOfOthers({ clusterId, memberId, cluster }: ReplicatedMember, ask: AskPeers): Promise<Hashes> {
  const others = cluster.members().filter(({ id }) => id !== memberId);
  const answers = await ask(others.flatMap(({ peerUrls }) => peerUrls));
  return new Map(
    answers.flatMap((answer) =>
      answer.clusterId === clusterId && answer.memberId !== undefined && answer.hashes !== undefined
        ? [[answer.memberId, answer.hashes] as const]
        : [],
    ),
  );
}

/** alarm-log.ts tells the operator what to do. */
async function raiseAlarm({ alarms }: ReplicatedMember, memberId: bigint, log: Logger): Promise<void> {
  if (alarms.list().some((alarm) => alarm.memberId === memberId && alarm.type === "corrupt")) return;
  try {
    await alarms.activate({ memberId, type: "corrupt" }, "cluster");
  } catch (error) {
    const cause = messageOf(error);
    log.error({ member: idText(memberId), cause }, "found different data, but could not raise the CORRUPT alarm");
  }
}
