// Reads the facts of a history as releases up to 0.8.0 stored them, until the upgrade to cluster version 8 moves them
// into the record (history.ts).
//
// Release 0.8.0 logged the history ID as a "member-add" command that no Raft membership entry follows. Its store lists
// no such member, but keeps the ID, first with the members' attributes, and after the next membership change with the
// removed IDs.
//
//   bits 63 to 32   "HIST", which a real member ID begins with only once in four billion
//   bits 31 to 0    random
//
// The other facts were in each member's identity file, and a joining member copied them from a peer.
import type { MemberId } from "../../../base/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";
import type { HistoryFacts } from "./history.ts";

const TAG = 0x48495354n;

/** The fields of an identity file that this release reads, and copies between members, but never originates. */
export interface LegacyMarks {
  /** The cluster ID and the history ID of the cluster that wrote the restored backup, if the backup records them. */
  readonly restoredFrom?: bigint | undefined;
  readonly restoredHistory?: bigint | undefined;
  /** The --initial-cluster-token of that restore. */
  readonly restoreToken?: string | undefined;
  /** Set if the cluster was bootstrapped with --auto-compaction-under-pressure, which was off by default up to 0.7.1. */
  readonly compactsUnderPressure?: true | undefined;
  /** Set if the cluster compacts under pressure even without that flag. */
  readonly compactsByDefault?: true | undefined;
}

/** Whether a command is the history ID of release 0.8.0. Clients cannot add a member without peer URLs. */
export function isLegacyHistoryCommand(command: MemberCommand): boolean {
  return command.type === "member-add" && command.peerUrls.length === 0 && isLegacyHistoryId(command.id);
}

export function isLegacyHistoryId(id: MemberId): boolean {
  return id >> 32n === TAG;
}

/**
 * Converts the marks of an identity file. `asksIfNew` means that --auto-compaction-under-pressure=if-new was given
 * explicitly: a cluster that was bootstrapped with that flag before 0.8.0, and now runs without it, keeps its history.
 */
export function legacyFactsOf(
  marks: LegacyMarks,
  { asksIfNew = false }: { readonly asksIfNew?: boolean },
): HistoryFacts {
  const { restoredFrom: clusterId, restoredHistory: parent, restoreToken: token } = marks;
  return {
    parent,
    source: (clusterId ?? token) === undefined ? undefined : { clusterId, historyId: parent, token },
    compactsByDefault: marks.compactsByDefault === true || (asksIfNew && marks.compactsUnderPressure === true),
  };
}
