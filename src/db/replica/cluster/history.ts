// The history ID, which distinguishes clusters that have the same cluster ID and the same member IDs. This file defines
// how it is stored.
//
// Problem: cluster and member IDs are derived from the flags. If members 2 and 3 lose their disks while 1 is away, they
// bootstrap a second cluster with the same IDs. Its leader would replace the data of member 1, which is the only copy.
//
// Idea: the first leader commits a random ID (leader-membership.ts), and members with different IDs reject each other's
// connections (db/adapters/peers/history-check.ts). Snapshots carry the ID, and --force-new-cluster keeps it. A restore
// drops it with the rest of the cluster state, so that members that were restored separately agree on a new one.
//
// Encoding: a new command or metadata row would need a new cluster version, which prevents a rollback. So the ID is
// recorded as a member ID, by a "member-add" command that no Raft membership entry follows. A change of leader can
// leave such a command behind too, so all releases apply it alike: they list no member, but keep the ID in the store,
// first with the members' attributes, and after the next membership change with the removed IDs.
//
//   bits 63 to 32   "HIST", which a real member ID begins with only once in four billion
//   bits 31 to 0    random
import type { MemberId } from "../../../base/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";

const TAG = 0x48495354n;

/** Returns the command that records a history ID. `random` is an unsigned 32-bit integer. */
export function historyCommand(random: number): MemberCommand {
  return { type: "member-add", id: (TAG << 32n) | BigInt(random), peerUrls: [], isLearner: true, by: "cluster" };
}

/** Whether a command records a history ID. Clients cannot add a member without peer URLs. */
export function isHistoryCommand(command: MemberCommand): boolean {
  return command.type === "member-add" && command.peerUrls.length === 0 && isHistoryId(command.id);
}

export function isHistoryId(id: MemberId): boolean {
  return id >> 32n === TAG;
}

/** A member without an ID is new, has yet to apply that entry, or runs release 0.7.1, so it fits every history. */
export function areOtherHistories(one: bigint | undefined, other: bigint | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}
