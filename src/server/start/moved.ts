// Startup helpers for a member whose peer URLs have changed since its last start. db/join/move.ts has the rule.
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { MovedReport } from "../../db/join/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { type MemberIdentity, type MemberRecord, randomId64 } from "../identity/index.ts";

export const MOVED_WITHOUT_AUTO =
  "--initial-advertise-peer-urls has changed, and this member's log has the old URLs. If the member has moved, run keelson member update if you have not already. If the directory is a copy, stop it: two members with one id can lose acknowledged writes";

/** Persists a random id for the move, unless one exists, and returns the report that the member gives to its peers. */
export function beginMove(
  { initialAdvertisePeerUrls: to }: StartConfig,
  record: MemberRecord,
  {
    recorded,
    runtime,
  }: {
    readonly recorded: Pick<RecordedMembership, "members" | "voters" | "lastTerm" | "lastIndex" | "commitIndex">;
    readonly runtime: Runtime;
  },
): MovedReport {
  const { clusterId, epoch, memberId: id } = record.identity;
  const moveId = record.identity.moveId ?? randomId64(runtime);
  record.moved(moveId);
  const { members, voters, lastTerm, lastIndex, commitIndex } = recorded;
  // The old URLs are unknown if the member has only just joined, so that its own log doesn't list it yet.
  const from = members.find((member) => member.id === id)?.peerUrls ?? [];
  return { type: "moved", clusterId, epoch, mover: { id, moveId, from, to }, voters, lastTerm, lastIndex, commitIndex };
}

/**
 * Returns the member's peer URLs according to its own files. The log of a member that has just joined doesn't list it
 * yet, so this falls back to the member list that it received when it joined. Returns an empty list if neither
 * has URLs for the member.
 */
export function recordedUrls(
  { memberId, foundMembers }: MemberIdentity,
  { members }: RecordedMembership,
): readonly string[] {
  const own = [...members, ...foundMembers].find(({ id, peerUrls }) => id === memberId && peerUrls.length > 0);
  return own?.peerUrls ?? [];
}
