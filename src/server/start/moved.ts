// The start of a member whose directory is at other peer URLs than at its last start. db/join/move.ts has the rule.
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { MovedReport } from "../../db/join/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { drawId, type MemberIdentity, type MemberRecord } from "../identity/index.ts";

export const MOVED_WITHOUT_AUTO =
  "--initial-advertise-peer-urls has changed, and this member's log has the old URLs. If the member has moved, run keelson member update unless you have. If the directory is a copy, stop it: two members with one id can lose acknowledged writes";

/** Stores a random id for the move, unless there is one, and returns the member's report to its peers. */
export function beginMove(
  { initialAdvertisePeerUrls: to }: StartConfig,
  record: MemberRecord,
  { recorded, runtime }: { readonly recorded: RecordedMembership; readonly runtime: Runtime },
): MovedReport {
  const { clusterId, epoch, memberId: id, moveId = drawId(runtime) } = record.identity;
  record.moved(moveId);
  const { members, ...log } = recorded;
  const from = members.find((member) => member.id === id)?.peerUrls ?? [];
  return { type: "moved", clusterId, epoch, mover: { id, moveId, from, to }, ...log };
}

/** The member's peer URLs in its files. One that has just joined is in no list of its own log yet. */
export function recordedUrls(
  { memberId, foundMembers }: MemberIdentity,
  { members }: RecordedMembership,
): readonly string[] {
  return (
    [...members, ...foundMembers].find(({ id, peerUrls }) => id === memberId && peerUrls.length > 0)?.peerUrls ?? []
  );
}
